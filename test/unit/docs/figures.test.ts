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

it('the README compares with the fastest peer, names the codec, and shows the load under which helios-raft does worst', () => {
  const peers = `### peers
Encoded with \`bytesCodec\`.

| system | load | operations/s | p50 µs |
|---|---|---|---|
| helios-wal | propose-at-64 | 6,000 | 1 |
| hashicorp-wal | propose-at-64 | 2,000 | 1 |
| dragonboat | propose-at-64 | 4,000 | 1 |
| helios-wal | propose-at-1024-16KiB | 600 | 1 |
| dragonboat | propose-at-1024-16KiB | 1,000 | 1 |

| ours | in theirs | load | throughput |
|---|---|---|---|
| helios-wal | hashicorp-wal | propose-at-64 | 3 |
| helios-wal | dragonboat | propose-at-64 | 1.5 |
| helios-wal | dragonboat | propose-at-1024-16KiB | 0.6 |
`
  const root = tempDirectory('helios-figures-')
  mkdirSync(join(root, 'benchmarks'))
  writeFileSync(join(root, 'benchmarks/measurements.md'), peers + read('benchmarks/measurements.md'))
  writeFileSync(join(root, 'README.md'), read('README.md'))
  const page = withFigures(root, 'README.md')
  expect(page).toContain('| Writes, 64 callers, with `bytesCodec` | 6,000 a second |')
  expect(page).toContain('| Compared with the fastest peer, dragonboat | 1.5 × |')
  expect(page).toContain('| The same at worst: 1,024 × 16 KiB, dragonboat | 0.6 × |')
})
