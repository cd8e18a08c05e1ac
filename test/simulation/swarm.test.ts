import { beforeAll, describe, expect, it } from 'vitest'
import { bugNames } from '../../src/testing/bugs/index.js'
import { runSeed, type SeedResult } from '../tools/src/sim/run-seed.js'

/** Runs seeds one after the other until one ends with a violation. */
async function firstViolation(bug: string, firstSeed: bigint, seedCount: number): Promise<SeedResult | null> {
  for (let seed = firstSeed; seed < firstSeed + BigInt(seedCount); seed++) {
    const result = await runSeed(seed, { bug })
    if (result.violation !== null) return result
  }
  return null
}

describe('a run of the simulator', () => {
  let first: SeedResult
  beforeAll(async () => {
    first = await runSeed(5n)
  })

  it('does the same again for the same seed, and something else for another', async () => {
    const [again, other] = [await runSeed(5n), await runSeed(6n)]
    expect(again).toEqual(first)
    expect(other.traceHash).not.toBe(first.traceHash)
  })

  it('writes the trace of a run without changing it', async () => {
    const lines: string[] = []
    const traced = await runSeed(5n, { onTrace: (line) => lines.push(line) })
    expect(traced).toEqual(first)
    expect(JSON.parse(lines[1] ?? '')).toMatchObject({ number: 2, step: 'start' })
  })
})

describe('seeded bugs', () => {
  it.each([
    // A rare one, which begins with a seed that finds it.
    ['commit-old-term', 15n, 100],
    ['answers-do-not-wait', 1n, 10],
    ['truncate-always', 1n, 10],
  ])(
    '%s is found from seed %d on within %d',
    async (bug, firstSeed, seedCount) => {
      expect(bugNames()).toContain(bug)
      const found = await firstViolation(bug, firstSeed, seedCount)
      expect(found?.violation ?? null).not.toBeNull()
    },
    360_000,
  )
})
