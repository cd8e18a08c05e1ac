// Every performance figure must be reproducible: its section names the command that measures it.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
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

it('the README compares both stores with the fastest peer of each load, and shows the loads that helios-raft loses, the worst first', () => {
  const rates = [
    ['helios-wal', 'propose-at-64', 9_000],
    ['helios-wal-msgpack', 'propose-at-64', 6_000],
    ['helios-level-msgpack', 'propose-at-64', 3_000],
    ['hashicorp-wal', 'propose-at-64', 2_000],
    ['dragonboat', 'propose-at-64', 4_000],
    ['helios-wal-msgpack', 'propose-at-1024', 900],
    ['dragonboat', 'propose-at-1024', 1_000],
    ['helios-wal-msgpack', 'propose-at-1024-16KiB', 600],
    ['dragonboat', 'propose-at-1024-16KiB', 1_000],
    // The README ignores figures that need a flag.
    ['helios-wal-old-space', 'propose-at-1024-16KiB', 500],
    ['helios-wal-msgpack', 'propose-at-1', 400],
    ['helios-level-msgpack', 'propose-at-1', 200],
    ['dragonboat', 'propose-at-1', 250],
    ['hashicorp-wal', 'propose-at-1', 500],
  ]
  const tables = [
    { columns: ['system', 'load', 'operations/s', 'lowest..highest operations/s'], rows: rates },
    {
      columns: ['ours', 'divided by', 'load', 'throughput', 'lowest'],
      rows: [
        ['helios-wal-msgpack', 'dragonboat', 'propose-at-64', 1.4, 1.3],
        ['helios-wal-msgpack', 'dragonboat', 'propose-at-1024', 0.9, 0.5],
      ],
    },
  ]
  const peers = {
    benchmark: 'peers',
    conditions: { machine: '2 × Intel(R) Xeon(R) Processor @ 2.00GHz, 8 GiB', commit: 'abc' },
    tables,
  }
  const root = tempDirectory('helios-figures-')
  mkdirSync(join(root, 'benchmarks'))
  writeFileSync(join(root, 'benchmarks/measurements.jsonl'), JSON.stringify(peers))
  writeFileSync(join(root, 'README.md'), read('README.md'))
  const pageWithFurtherRunsOf = (publishedCommit: string) => {
    const ratios = {
      'helios-wal-msgpack dragonboat propose-at-64': [1.6],
      'helios-level-msgpack dragonboat propose-at-64': [0.8, 0.7],
    }
    writeFileSync(join(root, 'benchmarks/further-runs.json'), JSON.stringify({ publishedCommit, ratios }))
    return withFigures(root, 'README.md')
  }
  expect(pageWithFurtherRunsOf('abc')).toContain(
    "1.4–1.6 times dragonboat's throughput over 2 runs, and `levelStorage` 0.7–0.8 over 3 runs.",
  )
  const page = pageWithFurtherRunsOf('an older commit')
  expect(page).toContain('2 cores (Intel Xeon @ 2.00GHz); slower cores narrow')
  expect(page).toContain("64 callers, `walStorage` reaches 1.4 times dragonboat's throughput, and `levelStorage` 0.75.")
  expect(page).toContain(
    "one caller, `walStorage` reaches 0.8 times hashicorp/raft's throughput, and `levelStorage` 0.4.",
  )
  expect(page).toContain(
    "With 1,024 callers, `walStorage` reaches 0.9 times dragonboat's, and 0.5 at worst.\n" +
      "With 1,024 callers and 16 KiB commands, `walStorage` reaches 0.6 times dragonboat's.",
  )
})

it('the manual quotes the latest results of the soak test and of the seeded bugs', () => {
  const manual = read('docs/explanation/how-it-is-tested.md')
  const [, runs, hours] =
    /^\| .+ \| (\S+) \| (\S+) \| \S+ \| \S+ \| 0 \|\n<!-- end/m.exec(read('test/tools/soak.md')) ?? []
  expect(manual).toContain(`no violation in ${runs} runs, which simulated ${hours} hours`)
  const [, bugs, date] = /^Found (\d+ of \d+ bugs)\..* ([\d-]+)\.$/m.exec(read('test/tools/seeded-bugs.md')) ?? []
  expect(manual).toContain(`found ${bugs} (${date})`)
})
