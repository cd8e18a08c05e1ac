// Tests packing and unpacking in awkward paths, and with the answers of each npm version.
// @module-tag slow
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const { pack, unpack } = await import(new URL('../../../scripts/release/packed-library.mjs', import.meta.url).href)

const PACKED = { filename: 'small-1.0.0.tgz', size: 7, files: [{ path: 'package.json' }] }

afterEach(() => {
  vi.unstubAllEnvs()
})

/** Makes npm a script that prints `answer`, and returns a folder to pack. */
function fakeNpm(answer: unknown): string {
  const folder = tempDirectory()
  writeFileSync(join(folder, 'npm-cli.js'), `console.log('${JSON.stringify(answer)}')`)
  vi.stubEnv('npm_execpath', join(folder, 'npm-cli.js'))
  return folder
}

it.each([
  ['array of npm 10 and 11', [PACKED]],
  ['object of npm 12', { small: PACKED }],
])('packing reads the %s', (_, answer) => {
  const folder = fakeNpm(answer)
  expect(pack(folder, folder)).toEqual({
    tarball: join(folder, PACKED.filename),
    paths: ['package.json'],
    sizeBytes: 7,
  })
})

it("packing fails with npm's answer if that names no file", () => {
  const folder = fakeNpm({ packages: [] })
  expect(() => pack(folder, folder)).toThrow('npm pack named no file, but printed: {"packages":[]}')
})

it('the real npm and tar pack and unpack in a path with a space, an accent and a backslash', () => {
  const folder = tempDirectory('My Projécts & co-')
  writeFileSync(join(folder, 'package.json'), '{ "name": "small", "version": "1.0.0" }')
  // GNU tar would read `\t` as a tab.
  const destination = join(tempDirectory(), 'users\\tom')
  mkdirSync(destination, { recursive: true })
  expect(readdirSync(unpack(pack(folder, folder).tarball, destination))).toEqual(['package.json'])
  expect(readdirSync(destination)).toEqual(['package'])
})
