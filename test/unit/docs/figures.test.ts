// Every performance figure must be reproducible: its section names the command that measures it.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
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

it('the README compares the default codec with the fastest peer of each load, and shows the load under which helios-raft does worst', () => {
  const peers = `### peers

| system | load | operations/s | p50 µs | lowest..highest operations/s |
|---|---|---|---|---|
| helios-wal | propose-at-64 | 9,000 | 1 | 8900..9100 |
| helios-wal-msgpack | propose-at-64 | 6,000 | 1 | 5900..6100 |
| hashicorp-wal | propose-at-64 | 2,000 | 1 | 1900..2100 |
| dragonboat | propose-at-64 | 4,000 | 1 | 3900..4100 |
| helios-wal-msgpack | propose-at-1024-16KiB | 600 | 1 | 500..700 |
| dragonboat | propose-at-1024-16KiB | 1,000 | 1 | 900..1100 |
| helios-wal-msgpack | propose-at-1 | 400 | 2,500 | 300..500 |
| dragonboat | propose-at-1 | 250 | 4,000 | 150..350 |
| hashicorp-wal | propose-at-1 | 500 | 2,000 | 400..600 |
`
  const root = tempDirectory('helios-figures-')
  mkdirSync(join(root, 'benchmarks'))
  writeFileSync(join(root, 'benchmarks/measurements.md'), peers)
  writeFileSync(join(root, 'README.md'), read('README.md'))
  const page = withFigures(root, 'README.md')
  expect(page).toContain('store 5,900–6,100 writes a second for 64 callers')
  expect(page).toContain('the fastest peer that we have run, dragonboat, stores 3,900–4,100.')
  expect(page).toContain('For one caller, that peer is hashicorp/raft: 400–600 against our 300–500.')
  expect(page).toContain('With 1,024 callers and commands of 16 KiB, dragonboat wins: 900–1,100 against our 500–700.')
})
