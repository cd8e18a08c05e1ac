import { describe, expect, it } from 'vitest'
import { PLAN_DEFAULTS, type PlannedCall, type SimulationPlan } from '../../../tools/src/plan/plan.js'
import { PlanRecorder } from '../../../tools/src/plan/plan-recorder.js'
import { runPlan } from '../../../tools/src/sim/script-commands.js'
import { parseScript, printScript } from '../../../tools/src/plan/script.js'
import { type PlanOutcome, shrinkPlan } from '../../../tools/src/plan/shrink.js'
import { runSeed } from '../../../tools/src/sim/run-seed.js'
import type { Fault } from '../../../../src/testing/cluster/fault-plan.js'

const call = (atMs: number): PlannedCall => {
  return {
    atMs,
    client: 1,
    on: 'n1',
    timeoutMs: 10.5,
    action: { type: 'propose', commands: [{ number: atMs, sizeBytes: 4 }] },
  }
}

const fault = (atMs: number): Fault => ({ atMs, type: 'crash', node: `n${1 + (atMs % 5)}` })

/** A plan with 100 faults and 100 calls on five nodes. */
const LONG: SimulationPlan = {
  seed: 1n,
  settings: { ...PLAN_DEFAULTS, shape: { ...PLAN_DEFAULTS.shape, voters: 5 }, durationMs: 1_000 },
  faults: Array.from({ length: 100 }, (_, at) => fault(at * 3 + 0.25)),
  calls: Array.from({ length: 100 }, (_, at) => call(at * 3 + 1)),
}

/** A fake run that fails as long as the plan contains two specific faults and one specific call. */
async function needsThree({ faults, calls }: SimulationPlan): Promise<PlanOutcome> {
  const has = (items: readonly { readonly atMs: number }[], atMs: number): boolean => {
    return items.some((item) => Math.round(item.atMs) === atMs)
  }
  const fails = has(faults, 30) && has(faults, 150) && has(calls, 100)
  return { check: fails ? 'liveness' : null, simulatedMs: 200 }
}

describe('shrinkPlan', () => {
  it('shrinking a failing simulation removes the faults, client calls and simulated time that are not needed to reproduce the failure', async () => {
    const shrunk = await shrinkPlan(LONG, { check: 'liveness', maxRuns: 400, run: needsThree })
    expect(shrunk?.plan.faults.map(({ atMs }) => atMs)).toEqual([30, 150])
    expect(shrunk?.plan.calls.map(({ atMs }) => atMs)).toEqual([100])
    expect(shrunk?.plan.calls[0]?.timeoutMs).toBe(11)
    expect(shrunk?.plan.settings).toMatchObject({ durationMs: 200, shape: { voters: 1 } })
  })

  it.each([1, 7, 50])('shrinking a failing simulation stops after maxRuns = %d attempts', async (maxRuns) => {
    let runs = 0
    const run = (plan: SimulationPlan): Promise<PlanOutcome> => {
      runs += 1
      return needsThree(plan)
    }
    const shrunk = await shrinkPlan(LONG, { check: 'liveness', maxRuns, run })
    expect(runs).toBe(maxRuns)
    expect(shrunk?.runs).toBe(maxRuns)
  })

  it('shrinkPlan does not accept a smaller plan that fails a different check', async () => {
    const run = async (plan: SimulationPlan): Promise<PlanOutcome> => {
      const isWhole = plan.faults.length + plan.calls.length === 200
      return { check: isWhole ? 'liveness' : 'agreement', simulatedMs: 5_000 }
    }
    const shrunk = await shrinkPlan(LONG, { check: 'liveness', maxRuns: 100, run })
    expect([shrunk?.plan.faults.length, shrunk?.plan.calls.length]).toEqual([100, 100])
    expect(await shrinkPlan(LONG, { check: 'stale-read', maxRuns: 100, run })).toBeNull()
  })
})

describe('PlanRecorder', () => {
  it('rerunning the faults and client calls recorded from a simulation reproduces that simulation exactly', {
    tags: 'slow',
    timeout: 360_000,
  }, async () => {
    for (const [seed, bug] of [
      [2n, undefined],
      [3n, undefined],
      [2n, 'truncate-always'],
      [4n, 'truncate-always'],
    ] as const) {
      const recorder = new PlanRecorder()
      const run = await runSeed(seed, { bug, recorder })
      const plan = recorder.plan as SimulationPlan
      expect(plan.faults.length + plan.calls.length).toBeGreaterThan(0)
      const again = await runPlan(parseScript(printScript(plan)), bug)
      expect([again.violation, again.check, again.traceHash]).toEqual([run.violation, run.check, run.traceHash])
    }
  })
})
