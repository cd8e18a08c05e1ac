import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { PlanRecorder } from '../../../tools/src/plan/plan-recorder.js'
import { runSeed, type SeedResult } from '../../../tools/src/sim/run-seed.js'
import type { SeedRequest } from '../../../tools/src/sim/seed-thread.js'
import { parseSimArguments } from '../../../tools/src/sim/sim-arguments.js'
import { checkContinues, withParts } from '../../../tools/src/soak/page.js'
import { updatePage } from '../../../tools/src/soak/page-file.js'
import { fileOf, loadPart, partsIn, savePart } from '../../../tools/src/soak/part-file.js'
import {
  countRun,
  MAX_FINDINGS,
  MAX_LEADS,
  newPart,
  type Part,
  replayOf,
  takeBatch,
} from '../../../tools/src/soak/part.js'
import { parseSoakArguments } from '../../../tools/src/soak/soak-arguments.js'
import { PROFILES } from '../../../tools/src/swarm/swarm.js'
import { tempDirectory } from '../../../support/temp-directory.js'

const directory = tempDirectory('helios-soak-')

const fresh = (number = 3, commit = 'abc'): Part => newPart({ number, commit, bug: null })
const allNew = ({ seed }: SeedRequest) => ({ coverage: { [`bucket${seed}`]: 1 } })

/** Runs a fake batch in which each run simulates one hour, with 20 faults and 300 calls. */
function runBatch(part: Part, more: (order: SeedRequest) => Partial<SeedResult> = () => ({})): readonly SeedRequest[] {
  const orders = takeBatch(part)
  const usual = { events: 1, simulatedMs: 3_600_000, faults: 20, calls: 300, traceHash: '', coverage: {} }
  for (const order of orders) {
    countRun(part, order, { ...usual, seed: order.seed, violation: null, check: null, ...more(order) })
  }
  return orders
}

describe('a part of the soak run', () => {
  it('a shard of the soak test uses each seed in its range once, and cycles through the simulation profiles', () => {
    const part = fresh()
    const orders = [...runBatch(part, allNew), ...runBatch(part), ...runBatch(part)]
    expect(orders.map(({ seed }) => seed)).toEqual(orders.map((_, at) => 3_000_000_000n + BigInt(at)))
    const unguided = orders.filter((_, at) => at < 64 || at % 2 === 0)
    expect(unguided.map(({ profile }) => profile)).toEqual(unguided.map((_, at) => PROFILES[at % PROFILES.length]))
  })

  it('the soak test runs 32 variations of a seed that reaches new coverage, 8 if the seed doubles a coverage count, and otherwise none', () => {
    const part = fresh()
    const followUpsAfter = (count: number): number => {
      const first = runBatch(part, ({ profile }) => ({ coverage: profile === 'lease' ? { rare: count } : {} }))
      const { seed } = first.find(({ profile }) => profile === 'lease') as SeedRequest
      return [...runBatch(part), ...runBatch(part)].filter(({ like, profile }) => like === seed && profile === 'lease')
        .length
    }
    expect([4, 7, 8].map(followUpsAfter)).toEqual([32, 0, 8])
  })

  it('for each soak test run, replayOf returns a simulator command line with the same seed and options', () => {
    const part = fresh()
    for (const order of [...runBatch(part, allNew), ...runBatch(part), ...runBatch(part)]) {
      const { firstSeed, profile, like, bug } = parseSimArguments(replayOf(order).split(' ').slice(4))
      expect({ seed: firstSeed, profile, like, bug }).toEqual(order)
    }
  })

  it("when the soak test runs a variation of an earlier seed, it keeps that seed's cluster layout but injects different faults", {
    tags: 'slow',
  }, async () => {
    const lead = new PlanRecorder()
    const followUp = new PlanRecorder()
    await runSeed(2n, { recorder: lead })
    await runSeed(5n, { like: 2n, recorder: followUp })
    expect(followUp.plan?.settings.shape).toEqual(lead.plan?.settings.shape)
    expect(followUp.plan?.faults).not.toEqual(lead.plan?.faults)
  })

  it('a shard of the soak test counts every violation, but stores a bounded number of failures and of seeds to follow up', () => {
    const part = fresh()
    for (let batch = 0; batch < 2; batch++) runBatch(part, allNew)
    expect(part.leads).toHaveLength(MAX_LEADS)
    for (let batch = 0; batch < 2; batch++) runBatch(part, () => ({ violation: 'two leaders' }))
    expect([part.sums.violations, part.findings.length]).toEqual([128, MAX_FINDINGS])
  })

  it('a shard of the soak test resumed from its checkpoint file continues as if it had never stopped', () => {
    const part = fresh()
    runBatch(part, allNew)
    const file = fileOf(directory, part)
    savePart(file, part)
    const resumed = loadPart(file) as Part
    expect(runBatch(resumed, allNew)).toEqual(runBatch(part, allNew))
    expect(resumed).toEqual(part)
  })

  it('the soak test rejects a checkpoint file that was edited, and leaves shards that ran with a seeded bug out of its results', () => {
    const part = newPart({ number: 9, commit: 'abc', bug: 'any-log-may-lead' })
    const file = fileOf(directory, part)
    savePart(file, part)
    expect(partsIn(directory).map(({ number }) => number)).not.toContain(9)
    writeFileSync(file, readFileSync(file, 'utf8').replace('"runs":0', '"runs":5'))
    expect(() => loadPart(file)).toThrow(/damaged or was edited/)
  })
})

describe('soak.md', () => {
  const EMPTY = 'above\n<!-- begin: npm run soak -->\n<!-- end: npm run soak -->\nbelow\n'
  const after = (batches: number, part: Part): Part => {
    for (let batch = 0; batch < batches; batch++) runBatch(part)
    return part
  }

  it("updating the soak test's results table keeps the rows from other machines, and never counts a shard twice", () => {
    const first = withParts(EMPTY, [after(1, fresh(2, 'def')), after(1, fresh(1))])
    const page = withParts(first, [after(2, fresh(1))])
    expect(page.split('\n').slice(4)).toEqual([
      '| 1 | `abc` | 128 | 128 | 2,560 | 38,400 | 0 |',
      '| 2 | `def` | 64 | 64 | 1,280 | 19,200 | 0 |',
      '| all | | 192 | 192 | 3,840 | 57,600 | 0 |',
      '<!-- end: npm run soak -->',
      'below',
      '',
    ])
    expect(withParts(page, [after(1, fresh(1))])).toBe(page)
  })

  it("the soak test's results table has no total for a single shard", () => {
    const page = withParts(EMPTY, [after(1, fresh(1))])
    expect(page).toContain('| 1 | `abc` | 64 | 64 | 1,280 | 19,200 | 0 |\n<!-- end')
  })

  it('the soak test refuses to repeat runs that its results table (soak.md) already counts, or to update a table with a malformed row', () => {
    const page = withParts(EMPTY, [after(1, fresh(1))])
    checkContinues(page, after(1, fresh(1)))
    expect(() => checkContinues(page, fresh(1))).toThrow(/has 64 runs of part 1, and this machine 0/)
    expect(() => withParts(page, [after(2, fresh(1, 'def'))])).toThrow(/part 1 for commit abc/)
    expect(() => withParts(page.replace('1,280', 'many'), [])).toThrow(/restore this line/)
    expect(() => withParts('', [])).toThrow(/no lines/)
  })

  it('the soak test creates its default results page next to the saved parts, but refuses a missing --page', () => {
    const directory = tempDirectory('helios-soak-')
    const part = after(1, fresh(1))
    savePart(fileOf(directory, part), part)
    const { pageFile } = parseSoakArguments(['--sum', '--directory', directory])
    expect(pageFile).toBe(join(directory, 'results.md'))
    expect(updatePage(pageFile, directory)).toBe(true)
    expect(readFileSync(pageFile, 'utf8')).toContain('| 1 | `abc` | 64 |')
    expect(updatePage(pageFile, directory)).toBe(false)
    expect(() => updatePage(join(directory, 'mistyped.md'), directory)).toThrow(/there is no page/)
  })

  it('the committed soak test results page (soak.md) is formatted exactly as its generator writes it', () => {
    const page = readFileSync(new URL('../../../tools/soak.md', import.meta.url), 'utf8')
    expect(withParts(page, [])).toBe(page)
  })
})

it.each([
  [['--minutes', '90'], 5_400_000],
  [['--hours', '1.5'], 5_400_000],
  [[], Number.POSITIVE_INFINITY],
])('the soak test CLI with the arguments %j searches for %d ms on every processor', (argv, forMs) => {
  const threadCount = Math.min(availableParallelism(), 64)
  expect(parseSoakArguments(['--part', '1', ...argv])).toMatchObject({ forMs, threadCount })
})

it('the soak test saves its parts in data/soak, unless --directory names another', () => {
  expect(parseSoakArguments(['--sum']).directory).toBe('data/soak')
  expect(parseSoakArguments(['--sum', '--directory', 'mine']).directory).toBe('mine')
})

it.each([
  [[], /--part is missing/],
  [['--part', '0'], /--part is '0'/],
  [['--part', '1', '--hours', '8h'], /--hours is '8h'/],
  [['--part', '1', '--minutes', '0'], /--minutes is '0'/],
  [['--part', '1', '--minutes', '30', '--hours', '1'], /leave one out/],
  [['--part', '1', '--bug', '../x'], /unknown --bug/],
  [['--sum', '--hours', '1'], /leave --hours out/],
])('the soak test CLI (npm run soak) rejects the arguments %j', (argv, message) => {
  expect(() => parseSoakArguments(argv)).toThrow(message)
})
