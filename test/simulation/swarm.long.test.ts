import { beforeAll, describe, expect, it } from 'vitest'
import { bugNames } from '../tools/src/bugs/index.js'
import { runSeed, type SeedResult } from '../tools/src/sim/run-seed.js'

/** Runs consecutive seeds until one ends with a violation. */
async function firstViolation(bug: string, firstSeed: bigint, seedCount: number): Promise<SeedResult | null> {
  for (let seed = firstSeed; seed < firstSeed + BigInt(seedCount); seed++) {
    const result = await runSeed(seed, { bug })
    if (result.violation !== null) return result
  }
  return null
}

describe('a simulator run', () => {
  let first: SeedResult
  beforeAll(async () => {
    first = await runSeed(5n)
  })

  it('the simulator gives the same result for the same seed, and a different event trace for another seed', async () => {
    const again = await runSeed(5n)
    const other = await runSeed(6n)
    expect(again).toEqual(first)
    expect(other.traceHash).not.toBe(first.traceHash)
  })

  it('recording an event trace does not change the result of a simulation run', async () => {
    const lines: string[] = []
    const traced = await runSeed(5n, { onTrace: (line) => lines.push(line) })
    expect(traced).toEqual(first)
    expect(JSON.parse(lines[1] ?? '')).toMatchObject({ number: 2, step: 'start' })
  })
})

describe('seeded bugs', () => {
  it.each([
    // A rare bug, so start at a seed that is known to find it.
    ['commit-old-term', 173n, 100],
    ['answers-do-not-wait', 1n, 10],
    ['truncate-always', 1n, 10],
  ])(
    'the simulator detects the injected bug %s when it starts at seed %d and tries at most %d seeds',
    async (bug, firstSeed, seedCount) => {
      expect(bugNames()).toContain(bug)
      const found = await firstViolation(bug, firstSeed, seedCount)
      expect(found?.violation ?? null).not.toBeNull()
    },
    360_000,
  )
})
