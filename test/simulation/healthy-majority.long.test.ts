// Random searches for states in which a healthy majority doesn't serve. The runs have no fault phase, so they reach the
// simulator's last scenarios several times faster than `npm run sim` does.
import { describe, expect, it } from 'vitest'
import { PLAN_DEFAULTS } from '../tools/src/plan/plan.js'
import type { Ending } from '../tools/src/sim/recovery.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

const SEED_COUNT = 40
const VOTERS = [3, 5, 3, 4]

async function violationsOf(ending: Ending): Promise<string[]> {
  const violations: string[] = []
  for (let at = 1; at <= SEED_COUNT; at++) {
    const seed = BigInt(at)
    const shape = { ...PLAN_DEFAULTS.shape, voters: VOTERS[at % VOTERS.length]! }
    const settings = { ...PLAN_DEFAULTS, shape, levelRatio: 0, mixesForwarding: at % 3 === 0 }
    const { violation } = await runSeed(seed, { ending, plan: { seed, settings, faults: [], calls: [] } })
    if (violation !== null) violations.push(`seed ${seed}: ${violation}`)
  }
  return violations
}

describe('a healthy majority', { timeout: 360_000 }, () => {
  it('a bare majority keeps serving through random unforced membership changes', async () => {
    expect(await violationsOf('bareMajority')).toEqual([])
  })

  it('a majority gets a leader and serves while other voters have random timeouts below the round trip', async () => {
    expect(await violationsOf('shortTimeouts')).toEqual([])
  })

  it('a leader stays and serves while the application takes random slices of the event loop', async () => {
    expect(await violationsOf('busyApplication')).toEqual([])
  })
})
