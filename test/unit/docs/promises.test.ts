// The guarantees in the README, and the script that verifies them.
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { read } from './references.js'

const PROGRAM = fileURLToPath(new URL('../../../scripts/verify.mjs', import.meta.url))

it('`npm run verify` lists exactly the commands that the README cites as proof of its guarantees, and each is a script in package.json', () => {
  const listed = execFileSync(process.execPath, [PROGRAM, '--list'], { encoding: 'utf8' }).trimEnd().split('\n')
  const commands = [...read('README.md').matchAll(/^- \*\*.*\(`(npm run ([^\s`]+)[^`]*)`\)\.$/gm)]
  expect(listed.map((line) => line.split(/ {2,}/)[0])).toEqual(commands.map(([, command]) => command))
  const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> }
  expect(commands.filter(([, , name = '']) => scripts[name] === undefined)).toEqual([])
})
