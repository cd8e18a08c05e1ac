// The table on the Atlas KV settings page matches the source. UPDATE_SETTINGS=1 regenerates it.
import { readFileSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { variableOf } from '../../src/config/flags.js'
import { keysOf, type Setting } from '../../src/config/setting.js'
import { SETTINGS } from '../../src/config/settings.js'

const PAGE = new URL('../../docs/settings.md', import.meta.url)
const HEAD = '| flag | key in a file | default | what it is | SIGHUP |\n|---|---|---|---|---|\n'

function rowOf(setting: Setting): string {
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

it('the settings page has an up-to-date row for each setting (UPDATE_SETTINGS=1 regenerates them)', () => {
  const page = readFileSync(PAGE, 'utf8')
  const table = HEAD + SETTINGS.map(rowOf).join('')
  const next = page.replace(/\| flag \|[^]*?\n\n/, () => `${table}\n`)
  if (process.env.UPDATE_SETTINGS === '1') writeFileSync(PAGE, next)
  else expect(page).toBe(next)
  expect(next).toContain(table)
  expect(variableOf('data-dir')).toBe('ATLAS_DATA_DIR')
})
