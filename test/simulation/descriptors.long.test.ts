// The shipped WalLogStore in a process that can't always open a file.
import { describe, expect, it } from 'vitest'
import { PlanRecorder } from '../tools/src/plan/plan-recorder.js'
import { parseScript, printScript } from '../tools/src/plan/script.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the profile descriptors', () => {
  it('fails opens at the start and later, finds nothing wrong, and keeps the fault in a script', async () => {
    const recorder = new PlanRecorder()
    const { violation, coverage } = await runSeed(1n, { profile: 'descriptors', recorder })
    expect(violation).toBeNull()
    for (const hit of ['failedOpenAtStart', 'failedOpenWhileRunning', 'writeAfterFailedOpen'])
      expect(coverage[`hit.${hit}`], hit).toBeGreaterThan(0)
    expect(parseScript(printScript(recorder.plan!)).settings.disk.failedOpenRatio).toBeGreaterThan(0)
  })
})
