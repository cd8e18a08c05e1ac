// Every performance figure must be reproducible: its page names the command that measures it.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { expectNoFaults } from './check-report.js'
import { read } from './references.js'
import { locationOf, numbersIn, pages, tablesOf } from './pages.js'

/**
 * Matches rates per second and times in µs, which are always measured. Times in ms are excluded because they are often
 * configured timeouts.
 */
const FIGURE = /(?<![\w.,])\d[\d.,]* ?(?:µs|[KMG]i?B\/s|[a-z]+\/s|(?:[a-z]+ )?a second)(?!\w)/g
const COMMAND = /\b(?:npm run [\w:]+|node benchmarks\/|redis-benchmark)/

const { withFigures } = (await import(new URL('../../../scripts/readme-figures.mjs', import.meta.url).href)) as {
  withFigures(root: string, page: string): string
}

it('every page with a performance figure names a command that measures it', () => {
  const figures = pages.flatMap((page) => (read(page).match(FIGURE) ?? []).map((figure) => ({ page, figure })))
  const faults = figures
    .filter(({ page }) => !COMMAND.test(read(page)))
    .map(({ page, figure }) => `${locationOf(page, figure)} has '${figure}' and no command, such as npm run bench`)
  expect(figures).not.toEqual([])
  expectNoFaults('figures name their command', figures.length, faults)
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
  writeFileSync(join(root, 'README.md'), '<!-- figures: node scripts/readme-figures.mjs -->\n<!-- end of figures -->')
  /** Returns the stores, peers and numbers in each generated line. */
  const factsWithFurtherRunsOf = (publishedCommit: string) => {
    const ratios = {
      'helios-wal-msgpack dragonboat propose-at-64': [1.6],
      'helios-level-msgpack dragonboat propose-at-64': [0.8, 0.7],
    }
    writeFileSync(join(root, 'benchmarks/further-runs.json'), JSON.stringify({ publishedCommit, ratios }))
    const facts = /\w+Storage|dragonboat|hashicorp\/raft|\d+(?:[.,–]\d+)*/g
    const lines = withFigures(root, 'README.md').split('\n')
    return lines.flatMap((line) => line.match(facts)?.join(' ') ?? [])
  }
  expect(factsWithFurtherRunsOf('abc')).toContain('64 walStorage 1.4–1.6 dragonboat 2 levelStorage 0.7–0.8 3')
  expect(factsWithFurtherRunsOf('an older commit')).toEqual([
    '2 2.00',
    '64 walStorage 1.4 dragonboat levelStorage 0.75',
    'walStorage 0.8 hashicorp/raft levelStorage 0.4',
    '1,024 walStorage 0.9 dragonboat 0.5',
    '1,024 16 walStorage 0.6 dragonboat',
  ])
})

it('the manual quotes the latest results of the soak test and of the seeded bugs', () => {
  const rows = tablesOf('docs/explanation/how-it-is-tested.md').flat()
  const quotedFor = (command: string) =>
    rows.filter(([first]) => first?.includes(command)).flatMap(([, result]) => numbersIn(result))
  // Both pages are generated.
  const [, runs, hours] =
    /^\| .+ \| (\S+) \| (\S+) \| \S+ \| \S+ \| 0 \|\n<!-- end/m.exec(read('test/tools/soak.md')) ?? []
  const [, found, total, date] =
    /^Found (\d+) of (\d+) bugs\..* ([\d-]+)\.$/m.exec(read('test/tools/seeded-bugs.md')) ?? []
  expect([runs, found]).not.toContain(undefined)
  expect(quotedFor('npm run soak')).toEqual(expect.arrayContaining([...numbersIn(`${runs} ${hours}`)]))
  expect(quotedFor('npm run bugs')).toEqual(numbersIn(`${found} ${total} ${date}`))
})
