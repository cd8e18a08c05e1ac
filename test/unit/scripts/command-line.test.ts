// Tests how scripts start npm, the development tools and tar. Other machines are described, and npm is a fake.
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { beforeEach, expect, it } from 'vitest'
import { commandLine, extractArchive } from '../../../scripts/build/programs.mjs'
import { tempDirectory } from '../../support/temp-directory.js'

const { execPath } = process
const OTHER_MANAGERS = [undefined, 'pnpm.cjs', 'yarn.js', 'bun.exe']
let folder = ''

beforeEach(() => {
  folder = tempDirectory('My Projécts & co-')
})

/** Writes a script that prints its arguments, and returns its path. */
function fakeProgram(path: string): string {
  const script = join(folder, path)
  mkdirSync(dirname(script), { recursive: true })
  writeFileSync(script, 'console.log(JSON.stringify(process.argv.slice(2)))')
  return script
}

it('the npm that started a script gets arguments with spaces, quotes and shell syntax unchanged', {
  tags: 'slow',
}, () => {
  fakeProgram('node_modules/npm/bin/npm-cli.js')
  const env = { npm_execpath: fakeProgram('npm-cli.js'), PATH: folder }
  const args = [folder, '"a" b', '%PATH% $HOME', 'a&b|c^', 'C:\\a b\\', '']
  const line = commandLine('npm', args, { env, execPath, platform: 'win32' })
  expect(line[1][0]).toBe(env.npm_execpath)
  expect(JSON.parse(execFileSync(...line, { encoding: 'utf8' }))).toEqual(args)
})

it('npx is taken from the npm that started a script', () => {
  const npx = fakeProgram('npx-cli.js')
  const env = { npm_execpath: fakeProgram('npm-cli.js') }
  expect(commandLine('npx', ['a'], { env, execPath, platform: 'darwin' })).toEqual([execPath, [npx, 'a']])
})

it.each(OTHER_MANAGERS)('npm is taken from the PATH if npm_execpath is %s', (manager) => {
  const npm = fakeProgram('nodejs/node_modules/npm/bin/npm-cli.js')
  const PATH = [folder, '', `"${join(folder, 'nodejs')}"`].join(delimiter)
  const env = { npm_execpath: manager && fakeProgram(manager), PATH }
  expect(commandLine('npm', ['ci'], { env, execPath, platform: 'win32' })).toEqual([execPath, [npm, 'ci']])
  expect(commandLine('npm', ['ci'], { env, execPath, platform: 'linux' })).toEqual(['npm', ['ci']])
})

it('on Windows, the npm beside node.exe is used if the PATH has none', () => {
  const npm = fakeProgram('node_modules/npm/bin/npm-cli.js')
  const node = join(folder, 'node.exe')
  expect(commandLine('npm', [], { env: {}, execPath: node, platform: 'win32' })).toEqual([node, [npm]])
})

it.each(['vitest', 'oxlint', 'biome', 'attw'])('the tool %s is started as a Node.js script', (tool) => {
  const [file, [script = '', ...args]] = commandLine(tool, ['a b'])
  expect([file, args]).toEqual([execPath, ['a b']])
  expect(readFileSync(script, 'utf8')).toMatch(/^#!.*\bnode\b/)
})

it('a program that no package provides is left for the system to find', () => {
  expect(commandLine('git', ['status'])).toEqual(['git', ['status']])
})

it('extracting a damaged archive throws, and leaves no file', () => {
  expect(() => extractArchive(new Uint8Array(2048).fill(7), folder)).toThrow('Command failed: tar')
  expect(readdirSync(folder)).toEqual([])
})
