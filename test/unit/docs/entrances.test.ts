// The two lists through which a newcomer finds the scripts and the examples.
import { readdirSync } from 'node:fs'
import { expect, it } from 'vitest'
import { namesIn, tableWith } from './pages.js'
import { read } from './references.js'

it('the table in scripts/README.md names exactly the scripts in package.json', () => {
  const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> }
  const names = Object.keys(scripts).map((name) => name.replace(/^example:.*/, 'example:*'))
  const listed = tableWith('scripts/README.md', 'lint', 1).flatMap(([, cell]) => namesIn(cell))
  expect(listed.sort()).toEqual([...new Set(names)].sort())
})

it('examples/README.md names every example', () => {
  const page = read('examples/README.md')
  const entries = readdirSync(new URL('../../../examples', import.meta.url), { withFileTypes: true })
  const folders = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name)
  expect(folders.filter((name) => !page.includes(`[${name}]`) && !page.includes(`\`${name}\``))).toEqual([])
})
