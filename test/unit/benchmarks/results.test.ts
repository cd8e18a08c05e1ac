// Turning benchmark rounds into tables, charts and the documentation page. The library's performance is not tested.
import { readFileSync, unlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { chartOf } from '../../../benchmarks/src/report/chart.js'
import type { Load } from '../../../benchmarks/src/measure/load.js'
import { libraryTarget } from '../../../benchmarks/src/report/library-targets.js'
import { readPublished } from '../../../benchmarks/src/report/published.js'
import { renderResults, replaceResults, reportLines } from '../../../benchmarks/src/render.js'
import { cellText, markdown, type Report, type Table, writeJson } from '../../../benchmarks/src/report/report.js'
import { orderForRound, Loads, medianRatio } from '../../../benchmarks/src/measure/rounds.js'
import { Latencies, median, summarize } from '../../../benchmarks/src/measure/samples.js'
import { pairsTable } from '../../../benchmarks/src/scenarios/latency.js'
import { soakFigures } from '../../../benchmarks/src/scenarios/soak.js'
import { COMPARISONS, targetOf } from '../../../benchmarks/src/peers/comparisons.js'
import { chosen } from '../../../benchmarks/src/targets-run.js'
import { tempDirectory } from '../../support/temp-directory.js'

const load = (perSecond: number, failed = 0): Load => {
  const latencies = { p50Us: perSecond * 2, p99Us: perSecond * 3, p999Us: perSecond * 4 }
  return { perSecond, ...latencies, operations: perSecond, stallMs: 0, failed, failure: null }
}

const table: Table = {
  title: 'Rates <of all>',
  columns: ['store', 'callers', 'rate'],
  rows: [
    ['memory', 1, 1234.5],
    ['memory', 64, 0.012345],
    ['level', 1, Number.NaN],
  ],
  chart: { x: 'callers', y: 'rate', series: ['store'] },
}

const report: Report = {
  benchmark: 'propose',
  conditions: { date: '2026-01-02', commit: 'abc', node: 'v20', machine: '2 × cpu', busyRatio: 0.5 },
  options: {},
  notes: ['a note'],
  tables: [table],
  figures: {},
}

describe('benchmark statistics', () => {
  it('summarize returns the median rate and latencies across benchmark rounds, plus the lowest and highest rate', () => {
    const rounds = [5, 1, 9].map((perSecond) => ({ perSecond, p50Us: perSecond * 2, p99Us: perSecond * 3 }))
    expect(summarize(rounds)).toEqual({ perSecond: 5, p50Us: 10, p99Us: 15, spread: [1, 9], rounds })
    expect(median([4, 2, 8, 6])).toBe(5)
  })

  it('Latencies computes the rate from the number of samples and the elapsed time', () => {
    const latencies = new Latencies()
    for (let count = 0; count < 10; count++) latencies.record(performance.now() - 1)
    const { perSecond, p50Us, p99Us } = latencies.measured(500)
    expect(latencies.count).toBe(10)
    expect(perSecond).toBe(20)
    expect(p50Us).toBeGreaterThanOrEqual(999)
    expect(p99Us).toBeGreaterThanOrEqual(p50Us)
  })

  it('medianRatio is the median of the per-round ratios, not the ratio of two medians', () => {
    expect(medianRatio([10, 40, 30], [10, 20, 10])).toBe(2)
    expect(medianRatio([1], [])).toBeNaN()
  })

  it('the benchmark measures its variants in a different order from one round to the next', () => {
    expect([1, 2, 3].map((round) => orderForRound(['a', 'b'], round).join(''))).toEqual(['ab', 'ba', 'ab'])
  })

  it('a benchmark results table has one row per variant, in the order in which the variants were first measured', () => {
    const loads = new Loads('Title', ['store', 'callers'])
    const taken = [
      { cells: ['b', 1], rates: load(5) },
      { cells: ['a', 1], rates: load(7) },
      { cells: ['b', 1], rates: load(1, 2) },
      { cells: ['b', 1], rates: load(9, 1) },
    ]
    for (const { cells, rates } of taken) loads.add(cells, rates)
    expect(loads.table().rows).toEqual([
      ['b', 1, 5, 10, 15, '1..9', 3],
      ['a', 1, 7, 14, 21, '7..7', 0],
    ])
    expect(loads.of('b', 1)).toHaveLength(3)
    expect(loads.of('c', 1)).toEqual([])
  })

  it("the latency benchmark divides each store's median by that of its own bare program and of the other checkouts", () => {
    const loads = new Loads('Title', ['store'])
    const rounds = { wal: [2, 8], level: [6, 6], 'level@old': [12, 12], 'bare-node': [1, 2], 'bare-level': [3, 6] }
    for (const [name, times] of Object.entries(rounds)) {
      for (const p50Us of times) loads.add([name], { ...load(1), p50Us })
    }
    const builds = [
      { name: 'wal', store: 'wal' },
      { name: 'level', store: 'level' },
      { name: 'level@old', store: 'level' },
    ] as const
    expect(pairsTable(builds, loads).rows).toEqual([
      ['wal', 'bare-node', 3, 2, 4],
      ['level', 'bare-level', 1.5, 1, 2],
      ['level@old', 'bare-level', 3, 2, 4],
      ['level', 'level@old', 0.5, 0.5, 0.5],
    ])
  })

  it('the soak benchmark reports heap growth and CPU cost growth only if the run was long enough to measure them', () => {
    const look = (entries: number, cpuUs: number, heapBytes: number) => ({ entries, cpuUs, heapBytes })
    const looks = [look(0.05e6, 99, 1), look(0.3e6, 10, 1), look(1.1e6, 10, 100), look(2.7e6, 11, 105)]
    expect(soakFigures(looks.slice(0, 3))).toEqual({})
    expect(soakFigures(looks)).toEqual({ 'heap-after-soak-in-that-after-1M': 1.05 })
    const all = soakFigures([...looks, look(3.2e6, 50, 110)])
    expect(all).toEqual({ 'heap-after-soak-in-that-after-1M': 1.1, 'cost-at-3M-entries-in-that-at-0.1M': 1.1 })
  })

  it('the page of measurements has a verdict for each of the twelve targets, with its floor and goal, and no other', () => {
    const own = chosen({ long: true, only: [] }).flatMap(({ targets }) => targets.map(libraryTarget))
    const targets = [...own, ...COMPARISONS.flatMap((each) => targetOf(each) ?? [])]
    const page = readFileSync(new URL('../../../benchmarks/measurements.md', import.meta.url), 'utf8')
    const rows = [...page.matchAll(/^\| (?:GOAL|FLOOR|MISS) +\| (\S+) +\| \S+ +\| (\S+) +\| (\S+)/gm)]
    expect(targets).toHaveLength(12)
    expect(rows.map((row) => row.slice(1)).sort()).toEqual(
      targets.map(({ name, floor, goal }) => [name, floor, goal].map(cellText)).sort(),
    )
  })

  it("libraryTarget returns a benchmark's hard limit and goal, given the name of the performance target", () => {
    expect(libraryTarget('restart-with-1M-entries-wal-s')).toEqual({
      name: 'restart-with-1M-entries-wal-s',
      floor: 1,
      goal: 0.5,
      better: 'lower',
    })
  })
})

describe('benchmark reports', () => {
  it('a cell in a benchmark table rounds a number to three significant digits, and shows a dash for a missing value', () => {
    expect([1234.5, 99.96, 0.012345, 3, 'text', Number.NaN, null as never].map(cellText)).toEqual([
      '1,235',
      '100',
      '0.0123',
      '3',
      'text',
      '–',
      '–',
    ])
  })

  it('a benchmark report in Markdown starts with the machine, Node version, commit and date, followed by the results table', () => {
    expect(markdown(report).split('\n')).toEqual([
      '2 × cpu; Node v20; commit abc; 2026-01-02; other programs used 50 % of the CPU at the start  ',
      'a note  ',
      '',
      '**Rates <of all>**',
      '',
      '| store  | callers | rate   |',
      '|--------|---------|--------|',
      '| memory | 1       | 1,235  |',
      '| memory | 64      | 0.0123 |',
      '| level  | 1       | –      |',
    ])
  })

  it('a benchmark chart draws one line per data series, and omits series without numeric values', () => {
    const svg = chartOf(table) ?? ''
    expect(svg.match(/<polyline/g)).toHaveLength(1)
    expect(svg.match(/<circle/g)).toHaveLength(2)
    expect(svg).toContain('<title>Rates &lt;of all&gt;</title>')
    expect(svg).toContain('>memory</text>')
    expect(svg).not.toMatch(/NaN|undefined|Infinity/)
    expect(chartOf({ ...table, chart: undefined })).toBeNull()
    expect(chartOf({ ...table, rows: table.rows.slice(0, 1) })).toBeNull()
  })

  it('inserting a benchmark report and its chart link into the docs page replaces the text between the marker comments, and is idempotent', () => {
    const charts = new Map<string, string>()
    const text = reportLines(report, 'benchmarks', charts).join('\n')
    expect([...charts.keys()]).toEqual(['benchmarks/propose.svg'])
    expect(text).toContain('(benchmarks/propose.svg)')
    const page = 'before\n<!-- results: npm run bench -- render -->\nold\n<!-- end of results -->\nafter\n'
    const once = replaceResults(page, text)
    expect(once).toMatch(/^before\n.*### propose.*\nafter\n$/s)
    expect(once).not.toContain('old')
    expect(replaceResults(once, text)).toBe(once)
    expect(() => replaceResults('nothing', text)).toThrow(/the page has no/)
  })

  /** Returns a function that stores results with a target each, renders them onto the same page, and returns the page. */
  function renderer(): (figures: Record<string, number>, ...sections: readonly string[]) => string {
    const directory = tempDirectory('helios-results-')
    const page = join(directory, 'page.md')
    writeFileSync(page, '<!-- results: npm run bench -- render -->\n<!-- end of results -->\n### mine\n')
    return (figures, ...sections) => {
      const fileOf = (benchmark: string) => join(directory, `${benchmark}.json`)
      for (const [benchmark, figure] of Object.entries(figures)) {
        const targets = [{ name: 'rate', figure, floor: 4, goal: 6_000, verdict: 'FLOOR', reason: 'a busy disk' }]
        writeJson(fileOf(benchmark), { ...report, benchmark, notes: [`measured ${figure}`], targets })
      }
      renderResults({ directory, page, sections, json: '' })
      for (const benchmark of Object.keys(figures)) unlinkSync(fileOf(benchmark))
      return readFileSync(page, 'utf8')
    }
  }

  it('the benchmark docs page lists performance targets in a separate table', () => {
    expect(renderer()({ propose: 5 }).match(/^\| FLOOR.*/gm)).toEqual([
      expect.stringMatching(/\| rate +\| 5 +\| 4 +\| 6,000 +\| `npm run bench -- propose` +\|$/),
    ])
  })

  it('rendering publishes no profile, and stores the tables of the summary page without showing them again', () => {
    const directory = tempDirectory('helios-results-')
    const page = join(directory, 'page.md')
    writeFileSync(page, '<!-- results: npm run bench -- render -->\n<!-- end of results -->\n')
    const tables = [undefined, 'summary', 'run'].map((shownIn) => ({
      title: 'Title',
      columns: ['cell'],
      rows: [[`cell-${shownIn ?? 'page'}`]],
      shownIn,
    }))
    writeJson(join(directory, 'propose.json'), { ...report, tables })
    const files = renderResults({ directory, page, sections: [], json: '' })
    const cells = files.map((file) => readFileSync(file, 'utf8').match(/cell-\w+/g))
    expect(cells).toEqual([['cell-page'], ['cell-page', 'cell-summary']])
  })

  it('rendering publishes the summary tables of further runs, unless they measured another commit', () => {
    const directory = tempDirectory('helios-results-')
    const page = join(directory, 'page.md')
    writeFileSync(page, '<!-- results: npm run bench -- render -->\n<!-- end of results -->\n')
    const summary = { title: 'Title', columns: ['cell'], rows: [[2]], shownIn: 'summary' }
    const further = { ...report, tables: [table, summary] }
    writeJson(join(directory, 'propose.json'), report)
    writeJson(join(directory, 'propose.2.json'), further)
    writeJson(join(directory, 'propose.3.json'), { ...further, conditions: { ...report.conditions, commit: 'old' } })
    renderResults({ directory, page, sections: [], json: '' })
    const published = readPublished(join(directory, 'page.jsonl'))
    expect(published.map(({ furtherRuns }) => furtherRuns)).toEqual([[{ tables: [summary] }]])
  })

  it('rendering one benchmark replaces its section and targets, and keeps those of the others even if other results lie beside it', () => {
    const render = renderer()
    render({ store: 10, peers: 20, latency: 30 })
    expect(render({ peers: 21, latency: 31 }, 'peers')).toBe(renderer()({ store: 10, peers: 21, latency: 30 }))
    expect(() => render({}, 'peers')).toThrow("there are no results of 'peers'")
  })
})

describe('machine description in a report', () => {
  it("a report states the machine's baseline latencies for a durable write, a round trip and a system call", () => {
    const bareUs = { durableWrite: 162, roundTrip: 13.46, systemCall: 0.2581 }
    const text = markdown({ ...report, conditions: { ...report.conditions, bareUs } })
    const bare =
      'A durable write (A) takes 162 µs here, a round trip over loopback (R) 13.5 µs, a system call (S) 0.258 µs.'
    expect(text.split('\n')[1]?.trim()).toBe(bare)
  })
})
