// Which tests `npm run docs:check` runs.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const { docsTestsIn } = await import(new URL('../../../scripts/docs/docs-check/tests.mjs', import.meta.url).href)

const IMPORT = "import { run, samplesOf } from '../integration/docs/samples.js'\n"
const WITH_SAMPLE = `${IMPORT}samplesOf('docs/how-to/embed.md')`

function isFound(file: string, source: string): boolean {
  const root = tempDirectory()
  mkdirSync(dirname(join(root, file)), { recursive: true })
  writeFileSync(join(root, file), source)
  return docsTestsIn(root).includes(file)
}

it.each([
  ['test/unit/docs/new.test.ts', ''],
  ['test/integration/docs/guides/new.long.test.ts', ''],
  ['test/paper/sample.test.ts', WITH_SAMPLE],
  ['examples/shop/test/sample.test.ts', WITH_SAMPLE],
])('docs:check runs the new test %s', (file, source) => {
  expect(isFound(file, source)).toBe(true)
})

it.each([
  ['a helper', 'test/unit/docs/pages.ts', WITH_SAMPLE],
  ['a test that only starts a program', 'test/paper/a.test.ts', `${IMPORT}run('.', ['main.js'])`],
  ['a test that only expects a link', 'test/paper/a.test.ts', "expect(message).toContain('docs/how-to/embed.md')"],
  ["a dependency's test", 'examples/shop/test/node_modules/other/a.test.ts', WITH_SAMPLE],
])('docs:check leaves out %s', (_, file, source) => {
  expect(isFound(file, source)).toBe(false)
})
