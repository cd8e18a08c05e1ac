// Tests that the project's lint configuration rejects the calls that fail on Windows, or in a path with a space.
// @module-tag slow
import { expect, it } from 'vitest'
import { lintText } from './oxlint.js'

const PROGRAMS = 'helios/portable-programs'

it.each([
  ['scripts/a.mjs', 'spawn(program, args, { shell: isWindows })', [PROGRAMS]],
  ['scripts/a.mjs', "import { execSync } from 'node:child_process'", [PROGRAMS]],
  ['test/a.ts', "promisify(execFile)('npm', ['ci'])", [PROGRAMS]],
  ['benchmarks/a.mjs', "spawn('npx.cmd', args)", [PROGRAMS]],
  ['examples/lock/src/a.ts', "run('tar', ['-xf', path])", [PROGRAMS]],
  ['scripts/build/a.mjs', 'rmSync(path)', ['helios/portable-files']],
  ['scripts/build/a.mjs', "spawn(...commandLine('npm', ['ci']), { cwd })", []],
])('in %s, the code %s breaks the lint rules %j', (file, text, rules) => {
  expect(lintText(file, text).map(({ rule }) => rule)).toEqual(rules)
})
