// Every test file belongs to exactly one project of vitest.config.ts.
import { execFileSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const root = fileURLToPath(new URL('../../..', import.meta.url))

/** Returns the test files of the matching projects in vitest.config.ts, relative to the root. */
function filesOf(project: string, ...options: string[]): readonly string[] {
  const args = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json', `--project=${project}`, ...options]
  const listed = JSON.parse(execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' })) as { file: string }[]
  return listed.map(({ file }) => file.slice(root.length))
}

test('the long projects select exactly the *.long.test.ts files, and npm test selects all other test files', () => {
  const isTest = (path: string): boolean => path.endsWith('.test.ts') && !path.includes('node_modules')
  const filesIn = (folder: string) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => `${folder}/${path}`)
  const files = ['test', 'examples'].flatMap(filesIn).filter(isTest)
  const paths = files.map((path) => path.replaceAll('\\', '/')).sort()
  const isLong = (path: string): boolean => path.endsWith('.long.test.ts')
  expect([...filesOf('long*')].sort()).toEqual(paths.filter(isLong))
  expect([...filesOf('!long*')].sort()).toEqual(paths.filter((path) => !isLong(path)))
})

test('--exclude, by which the standard size leaves out the listed files, removes only that file from the projects', () => {
  const [first, ...others] = [...filesOf('long*')].sort()
  expect([...filesOf('long*', `--exclude=${first}`)].sort()).toEqual(others)
})
