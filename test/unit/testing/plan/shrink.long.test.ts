import { describe, expect, it } from 'vitest'
import type { Check } from '../../../../src/testing/checkers/checks.js'
import type { SimulationPlan } from '../../../tools/src/plan/plan.js'
import { PlanRecorder } from '../../../tools/src/plan/plan-recorder.js'
import { runPlan } from '../../../tools/src/sim/script-commands.js'
import { parseScript, printScript } from '../../../tools/src/plan/script.js'
import { shrinkPlan } from '../../../tools/src/plan/shrink.js'
import { runSeed } from '../../../tools/src/sim/run-seed.js'

/** Returns the plan of the first seed that fails with `bug`, and the check that failed. */
async function firstFailure(bug: string, lastSeed: bigint): Promise<{ plan: SimulationPlan; check: Check }> {
  for (let seed = 1n; seed <= lastSeed; seed++) {
    const recorder = new PlanRecorder()
    const { check } = await runSeed(seed, { bug, recorder })
    if (check !== null) return { plan: recorder.plan as SimulationPlan, check }
  }
  throw new Error(`no seed up to ${lastSeed} fails with ${bug}`)
}

describe('shrinking a recorded plan', () => {
  it('a simulation that fails because of a seeded bug shrinks to a short script that fails with the bug and passes without the bug', async () => {
    const bug = 'truncate-always'
    const { plan, check } = await firstFailure(bug, 20n)
    const shrunk = await shrinkPlan(plan, { check, maxRuns: 120, run: (smaller) => runPlan(smaller, bug) })
    const script = printScript(shrunk?.plan as SimulationPlan)
    expect(script.split('\n').length, script).toBeLessThanOrEqual(60)
    expect((await runPlan(parseScript(script), bug)).check).toBe(check)
    expect((await runPlan(parseScript(script), undefined)).violation).toBeNull()
  }, 600_000)
})
