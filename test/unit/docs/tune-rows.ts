// The table of all settings on the page about tuning.
import { read } from './named-places.js'

const page = read('docs/how-to/tune.md')
export const rows = [...page.slice(page.indexOf('## All settings')).matchAll(/^\| (?!option)(.+) \|$/gm)].map(
  ([, row = '']) => {
    const [option = '', flag = '', usual = ''] = row.split('|').map((cell) => cell.trim().replaceAll('`', ''))
    return { option, flag: flag.replace(/^--/, ''), usual }
  },
)
