// The production WalLogStore in a process where opening a file sometimes fails.
import { describe, expect, it } from 'vitest'
import { PlanRecorder } from '../tools/src/plan/plan-recorder.js'
import { parseScript, printScript } from '../tools/src/plan/script.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the descriptors profile', () => {
  it('a simulation in which opening files sometimes fails violates no invariant, and its replay script records the failure rate', async () => {
    const recorder = new PlanRecorder()
    const { violation, coverage } = await runSeed(1n, { profile: 'descriptors', recorder })
    expect(violation).toBeNull()
    for (const hit of ['failedOpenAtStart', 'failedOpenWhileRunning', 'writeAfterFailedOpen']) {
      expect(coverage[`hit.${hit}`], hit).toBeGreaterThan(0)
    }
    expect(parseScript(printScript(recorder.plan!)).settings.disk.failedOpenRatio).toBeGreaterThan(0)
  })
})
