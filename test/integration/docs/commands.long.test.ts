// Checks the project commands in the documentation against the programs: every script and every option exists.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { commandLine } from '../../../scripts/build/programs.mjs'
import { expectNoFaults } from '../../unit/docs/check-report.js'
import { pages, locationOf } from '../../unit/docs/pages.js'
import { root } from './samples.js'

const ATLAS = 'examples/atlas-kv'
const scriptsIn = (folder: string): string[] =>
  Object.keys(JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8')).scripts)
/** Scripts that support `--help`. Others might ignore the flag and run. */
const SCRIPTS_WITH_HELP = [
  'sim',
  'soak',
  'bugs',
  'modelcheck',
  'crash',
  'fuzz',
  'chaos',
  'bench',
  'bench:peers',
  'replay',
  'demo',
]
const helps = new Map(SCRIPTS_WITH_HELP.map((name) => [name, helpOf(name)]))

/** Runs through npm, which builds anything missing: a fresh clone has no compiled benchmarks. */
function helpOf(name: string): string {
  const args = ['run', '--silent', name, '--', '--help']
  return spawnSync(...commandLine('npm', args), { cwd: root, encoding: 'utf8' }).stdout
}

it('every npm script and option that the docs mention exists', () => {
  const commands = pages.flatMap((page) => {
    const found = readFileSync(join(root, page), 'utf8').matchAll(
      /\bnpm run (?!build\b)([a-z]+(?:[:-][a-z]+)*)( -- [^`|#\n]*)?/g,
    )
    return [...found].map(([text, name = '', options = '']) => ({ page, text, name, options }))
  })
  const faults = commands.flatMap(({ page, text, name, options }) => {
    const place = locationOf(page, text)
    const folders = page.startsWith(ATLAS) ? ['.', ATLAS] : ['.']
    if (!folders.flatMap(scriptsIn).includes(name)) return [`${place}: package.json has no script '${name}'`]
    const help = helps.get(name)
    const named = options.slice(' -- '.length).match(/--(?!help)[a-z][a-z-]*/g) ?? []
    const unknown = help === undefined ? [] : named.filter((option) => !help.includes(option))
    return unknown.map((option) => `${place}: npm run ${name} has no ${option}`)
  })
  expect([...helps].filter(([, help]) => !help.includes('npm run'))).toEqual([])
  expectNoFaults('commands exist', commands.length, faults)
}, 360_000)
