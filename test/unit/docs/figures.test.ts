// Every performance figure must be reproducible: its section names the command that measures it.
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { expectNoFaults } from './check-report.js'
import { read } from './references.js'
import { pages, locationOf, sectionsOf } from './pages.js'

/**
 * Matches rates per second and times in µs, which are always measured. Times in ms are excluded because they are often
 * configured timeouts.
 */
const FIGURE = /(?<![\w.,])\d[\d.,]* ?(?:µs|[KMG]i?B\/s|[a-z]+\/s|(?:[a-z]+ )?a second)(?!\w)/g
const COMMAND = /\b(?:npm run [\w:]+|node benchmarks\/|redis-benchmark)/

const { withFigures } = (await import(new URL('../../../scripts/readme-figures.mjs', import.meta.url).href)) as {
  withFigures(root: string, page: string): string
}

const figuresOf = (section: string) => section.match(FIGURE) ?? []

/** Returns the sections that have a figure but no command. A benchmark page names its command once, at the top. */
function sectionsWithoutCommand(page: string): readonly string[] {
  const [top = '', ...others] = sectionsOf(page)
  if (top.includes('npm run bench')) return []
  return [top, ...others].filter((section) => figuresOf(section).length > 0 && !COMMAND.test(section))
}

it('every section with a performance figure names the command that measures it', () => {
  const faults = pages.flatMap((page) =>
    sectionsWithoutCommand(page).map((section) => {
      const [figure] = figuresOf(section)
      const [heading = ''] = section.split('\n')
      return `${locationOf(page, section)} (${heading}) has '${figure}' and no command, such as npm run bench`
    }),
  )
  const found = pages.flatMap((page) => figuresOf(read(page)))
  expect(found.length).toBeGreaterThan(10)
  expectNoFaults('figures name their command', found.length, faults)
})

it.each(['README.md', 'docs/reference/benchmark-results.md'])('%s shows the latest benchmark results', (page) => {
  const root = fileURLToPath(new URL('../../..', import.meta.url))
  expect(read(page), 'node scripts/readme-figures.mjs rewrites them').toBe(withFigures(root, page))
})
