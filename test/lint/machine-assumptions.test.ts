// Keeps the assumptions about the machine that a text search can find out of the test files of `npm test`. Long tests
// run only on Linux.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { pathsBelow } from '../support/paths.js'

const ROOT = new URL('../../', import.meta.url)
/** These files quote such mistakes. */
const EXEMPT = ['test/lint/machine-assumptions.test.ts', 'test/lint/portable.test.ts']

interface Rule {
  readonly pattern: RegExp
  /** If this matches anywhere in a file, the file may use the pattern. */
  readonly guard?: RegExp
  readonly advice: string
  readonly example: string
}

const RULES: readonly Rule[] = [
  {
    pattern: /(?<!request\.url\))\.pathname\b/,
    advice: 'use fileURLToPath, because a pathname is percent-encoded',
    example: 'toMatchFileSnapshot(GOLDEN.pathname)',
  },
  {
    pattern: /file:\/\/\$\{|\bimport\((?:join|resolve|fileURLToPath)\(/,
    advice: 'use a URL from pathToFileURL',
    example: "await import(join(root, 'a.js'))",
  },
  {
    pattern: /(?:RegExp|stringMatching)\(`[^`]*\$\{(?:directory|folder|root|path|file)\}/,
    advice: 'compare a path as a string, because it may contain special characters',
    example: 'new RegExp(`^${directory}: `)',
  },
  {
    pattern: /\bcpSync\(.*\s*recursive/,
    advice: 'use cp of node:fs/promises, because on Windows cpSync can crash on a folder with an accent in its path',
    example: 'cpSync(from, to, { recursive: true })',
  },
  {
    pattern: /\b(?:spawn|execFile)(?:Sync)?\(\s*'|\bexecSync\(|\bshell: true/,
    guard: /\bhas\('(?:openssl|mkfifo|linux)'\)/,
    advice: 'start process.execPath without a shell, or check for the program with has()',
    example: "spawnSync('git', ['log'])",
  },
  {
    pattern: /\.mode & 0o/,
    guard: /\bhas\('(?:unixModes|unixSockets)'\)/,
    advice: "check has('unixModes')",
    example: 'statSync(file).mode & 0o777',
  },
  {
    pattern: /\bsymlink(?:Sync)?\((?!.*'junction')/,
    guard: /\bhas\('(?:symlinks|linux)'\)/,
    advice: "link a directory as a 'junction', or check has('symlinks')",
    example: 'symlinkSync(target, link)',
  },
  {
    pattern: /\bkill\(.*'SIG(?!KILL)/,
    guard: /\bhas\('unixSignals'\)/,
    advice: "check has('unixSignals')",
    example: "child.kill('SIGTERM')",
  },
  {
    pattern: /['`]\/(?:proc|dev|sys|tmp)\b/,
    guard: /\bhas\('linux'\)/,
    advice: "use tempDirectory, or check has('linux')",
    example: "readFileSync('/proc/self/status')",
  },
]

it('no test file of npm test makes a known assumption about the machine without a guard', { tags: 'slow' }, () => {
  const files = ['test', 'examples/atlas-kv/test']
    .flatMap((folder) => pathsBelow(new URL(folder, ROOT)).map((path) => `${folder}/${path}`))
    .filter((file) => /(?<!\.long)\.test\.ts$/.test(file) && !EXEMPT.includes(file))
  const faults = files.flatMap((file) =>
    adviceFor(readFileSync(new URL(file, ROOT), 'utf8')).map((advice) => `${file}: ${advice}`),
  )
  expect(files).not.toEqual([])
  expect(faults).toEqual([])
})

it.each(RULES)('the portability check finds the assumption in $example', ({ example, advice }) => {
  expect(adviceFor(example)).toEqual([advice])
})

function adviceFor(source: string): readonly string[] {
  return RULES.filter(({ pattern, guard }) => pattern.test(source) && !guard?.test(source)).map(({ advice }) => advice)
}
