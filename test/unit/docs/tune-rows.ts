// Parses the table of all settings in the tuning guide.
import { read } from './references.js'

const page = read('docs/how-to/tune.md')
export const rows = [...page.slice(page.indexOf('## All settings')).matchAll(/^\| (?!option)(.+) \|$/gm)].map(
  ([, row = '']) => {
    const [option = '', flag = '', usual = ''] = row.split('|').map((cell) => cell.trim().replaceAll('`', ''))
    return { option, flag: flag.replace(/^--/, ''), usual }
  },
)
