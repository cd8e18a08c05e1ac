// Every performance figure must be reproducible: its page names the command that measures it.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { expectNoFaults } from './check-report.js'
import { read } from './references.js'
import { locationOf, pages } from './pages.js'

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

describe("the README's figures", () => {
  type Run = Readonly<Record<'wal' | 'level' | 'heap', number>>

  /** Returns the tables of a run with these ratios to dragonboat. Its rounds spread further than any run's median. */
  function peersRun({ wal, level, heap }: Run) {
    const ratios = [
      ['helios-wal-msgpack', 'propose-at-64', wal],
      ['helios-level-msgpack', 'propose-at-64', level],
      ['helios-wal-msgpack', 'propose-at-1024', heap * 1.5],
      ['helios-wal-heap', 'propose-at-64-16KiB', heap],
      // The README ignores figures that need a flag or another codec.
      ['helios-wal', 'propose-at-64', 9],
      ['helios-wal-old-space', 'propose-at-64-16KiB', 0.1],
    ] as const
    const rates = [...ratios, ['dragonboat', 'propose-at-64', 1] as const]
    return {
      tables: [
        {
          columns: ['system', 'load', 'operations/s', 'p50 µs', 'lowest..highest operations/s'],
          rows: rates.map(([system, load, ratio]) => [system, load, ratio * 1_000, 1_000 / ratio, '10..9000']),
        },
        {
          columns: ['ours', 'divided by', 'load', 'throughput', 'lowest', 'highest'],
          rows: ratios.map(([system, load, ratio]) => [system, 'dragonboat', load, ratio, 0.01, 9]),
        },
      ],
    }
  }

  function failoverRun(ms: number) {
    const rows = [
      ['wal', 'SIGKILL of the leader', ms, 1, 999],
      ['wal', 'SIGSTOP of the leader', ms * 20, 1, 999],
    ]
    return { tables: [{ columns: ['store', 'fault', 'median', 'shortest', 'longest'], rows }] }
  }

  /** Returns the stores, verdicts and numbers in each generated line. */
  function factsOf(...runs: readonly Run[]): readonly string[] {
    const [first, ...furtherRuns] = runs.map(peersRun)
    const conditions = { machine: '2 × Intel(R) Xeon(R) Processor, 8 GiB' }
    const reports = [
      { benchmark: 'peers', conditions, ...first, furtherRuns },
      { benchmark: 'failover', ...failoverRun(30), furtherRuns: [40, 20].map(failoverRun) },
    ]
    const root = tempDirectory('helios-figures-')
    mkdirSync(join(root, 'benchmarks'))
    writeFileSync(join(root, 'benchmarks/measurements.jsonl'), reports.map((each) => JSON.stringify(each)).join('\n'))
    writeFileSync(join(root, 'README.md'), '<!-- figures: node scripts/readme-figures.mjs -->\n<!-- end of figures -->')
    const facts = /\w+Storage|faster|slower|no clear lead|\d+(?:[.,–]\d+)*/g
    const lines = withFigures(root, 'README.md').split('\n')
    return lines.flatMap((line) => line.match(facts)?.join(' ') ?? [])
  }

  it("give rates, latencies, ratios, the worst load and failover as the range of three runs' medians", () => {
    const runs = [
      { wal: 1.6, level: 0.8, heap: 0.5 },
      { wal: 2, level: 0.5, heap: 0.6 },
      { wal: 1.25, level: 0.7, heap: 0.4 },
    ]
    expect(factsOf(...runs)).toEqual([
      '2 64 256 3',
      'walStorage 1,300–2,000 0.5–0.8 1.3–2 faster',
      'levelStorage 500–800 1.3–2 0.5–0.8 slower',
      '64 16 walStorage 250 0.4–0.6',
      '20–40 400–800',
    ])
  })

  it.each([
    { why: 'one run is behind', ratios: [1.5, 0.9, 1.5] },
    { why: 'one run is ahead by less than the rounding', ratios: [1.5, 1.5, 1.02] },
    { why: 'there are only two runs', ratios: [1.5, 1.5] },
  ])('claim no lead if $why', ({ ratios }) => {
    const [, walRow] = factsOf(...ratios.map((wal) => ({ wal, level: 1, heap: 1 })))
    expect(walRow).toMatch(/^walStorage .* no clear lead$/)
  })
})
