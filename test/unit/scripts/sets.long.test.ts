// `npm test` and `npm run test:long` together run every test file exactly once.
import { execFileSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const root = fileURLToPath(new URL('../../..', import.meta.url))

/** Returns the test files of the matching projects in vitest.config.ts, relative to the root. */
function filesOf(project: string): readonly string[] {
  const args = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json', `--project=${project}`]
  const listed = JSON.parse(execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' })) as { file: string }[]
  return listed.map(({ file }) => file.slice(root.length))
}

test('npm run test:long selects exactly the *.long.test.ts files, and npm test selects all other test files', () => {
  const isTest = (path: string): boolean => path.endsWith('.test.ts') && !path.includes('node_modules')
  const filesIn = (folder: string) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => `${folder}/${path}`)
  const files = ['test', 'examples'].flatMap(filesIn).filter(isTest)
  const paths = files.map((path) => path.replaceAll('\\', '/')).sort()
  const isLong = (path: string): boolean => path.endsWith('.long.test.ts')
  expect([...filesOf('long*')].sort()).toEqual(paths.filter(isLong))
  expect([...filesOf('!long*')].sort()).toEqual(paths.filter((path) => !isLong(path)))
})
