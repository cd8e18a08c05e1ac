// Generates the table on the settings page from the definitions of the settings. With `--check`, it writes nothing and
// exits with 1 on any difference. Needs a built dist.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { writeOrCheck } from '../../../scripts/docs/write-or-check.mjs'
import { keysOf } from '../dist/config/setting.js'
import { SETTINGS } from '../dist/config/settings.js'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const PAGE = 'examples/atlas-kv/docs/settings.md'
const TABLE = /\| flag \|[^]*?\n\n/
const HEAD = '| flag | key in a file | default | what it is | SIGHUP |\n|---|---|---|---|---|\n'

function rowOf(setting) {
  const { name, placeholder, help, default: usual, defaultNote = usual, otherVariable, isLive } = setting
  const [key = '', ...others] = keysOf(setting)
  // Keys under `atlas` that also work without that prefix, or that equal the flag's name, are explained above the
  // table.
  const other = others.filter(
    (one) => one !== `atlas.${name.replaceAll('-', '_')}` && !key.endsWith(one) && !one.startsWith('atlas.raft.'),
  )
  const keys = [key, ...other].map((one) => `\`${one}\``).join(', ')
  const flag = `\`--${name}${placeholder === undefined ? '' : ` ${placeholder}`}\``
  const more = otherVariable === undefined ? '' : `; also \`${otherVariable}\``
  const cells = [flag, keys, defaultNote === undefined ? '' : defaultNote, `${help}${more}`, isLive ? 'yes' : '']
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replaceAll('<', '&lt;')).join(' | ')} |\n`
}

const page = readFileSync(join(root, PAGE), 'utf8')
if (!TABLE.test(page)) throw new Error(`${PAGE} has no table whose first column is 'flag'`)
const text = page.replace(TABLE, () => `${HEAD}${SETTINGS.map(rowOf).join('')}\n`)
const command = 'node scripts/ensure.mjs node examples/atlas-kv/scripts/settings-page.mjs'
writeOrCheck(new Map([[PAGE, text]]), { root, command })
