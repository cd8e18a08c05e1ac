// An unquoted `$(cat FILE)` in place of a path spreads the file's credentials over several arguments. No error shows them.
// @module-tag slow
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { helios } from './helios.js'

const PROGRAM = fileURLToPath(new URL('../../../dist/cli/cli-main.js', import.meta.url))
const FIRST = 'a'.repeat(32)
const SECOND = 'b'.repeat(32)

it.each([
  ['a stray argument', ['status', '--token-file', FIRST, SECOND]],
  ['a stray argument after an inline value', ['status', `--token-file=${FIRST}`, SECOND]],
  ['an action', ['members', '--token-file', FIRST, SECOND]],
  ['a flag', ['status', '--token-file', FIRST, `--${SECOND}`]],
  ['the command', ['--token-file', FIRST, SECOND, 'status']],
  ['an argument of vote', ['vote', '--secret-file', FIRST, SECOND]],
])('a second credential that is taken for %s is not shown (H110)', (_, args) => {
  const { status, stderr } = spawnSync(process.execPath, [PROGRAM, ...args], { encoding: 'utf8' })
  expect(stderr).not.toContain(SECOND)
  expect(stderr).toMatch(/not shown, in case it is content of the file of --(token|secret)-file/)
  expect(status).toBe(2)
})

it.each([
  ['an existing file', ['--token-file', PROGRAM, 'stray']],
  ['another flag', ['--token-file', FIRST, '--json', 'stray']],
])('a stray argument after %s is shown', async (_, args) => {
  expect((await helios('status', ...args)).stderr).toContain("unexpected argument 'stray'")
})
