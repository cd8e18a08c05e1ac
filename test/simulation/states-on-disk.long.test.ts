// State machines that keep their states on the simulated disk.
import { describe, expect, it } from 'vitest'
import { PlanRecorder } from '../tools/src/plan/plan-recorder.js'
import { parseScript, printScript } from '../tools/src/plan/script.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('states on disk in the simulator', () => {
  it.each([
    [15n, 'commands and a backup are refused while disk space is short, and the cluster recovers'],
    [33n, 'a starting node reports a damaged snapshot header as corruption'],
    [63n, 'a starting node reports corruption if a part of its state machine is found damaged during a restore'],
    [114n, 'a starting node reports a damaged snapshot as corruption although the state on disk already holds it'],
    [239n, 'a leader keeps the log for a lagging peer when its retention limit changes while nothing is applied'],
    [357n, 'a node writes the marker for a damaged state before it reports the damage, even while a commit hangs'],
    [
      11_000_000_564n,
      'a learner that rejects entries as busy gets them again within a heartbeat interval, and catches up',
    ],
  ])('seed %i of the disk profile: %s', async (seed) => {
    expect(await runSeed(seed, { profile: 'disk' })).toMatchObject({ violation: null })
  })

  it('a full snapshot that is damaged at startup is replaced after the replay, in seed 3000000377', async () => {
    expect((await runSeed(3000000377n, { profile: 'disk', like: 3000000318n })).violation).toBeNull()
  })

  it('a hung snapshot that arrives after applying has resumed is discarded, in seed 9000009189', async () => {
    expect((await runSeed(9000009189n, { profile: 'disk', like: 9000009120n })).violation).toBeNull()
  })

  it('a simulation with states on disk is deterministic, and a replay of its recorded fault script keeps the states on disk too', async () => {
    const recorder = new PlanRecorder()
    const { traceHash } = await runSeed(1n, { profile: 'disk', recorder })
    expect(await runSeed(1n, { profile: 'disk' })).toMatchObject({ violation: null, traceHash })
    const { violation, coverage } = await runSeed(1n, { plan: parseScript(printScript(recorder.plan!)) })
    expect(violation).toBeNull()
    expect(coverage['point.statesOnDisk']).toBe(1)
  })

  it('the default simulation profile uses states on disk for some seeds above 1,000', async () => {
    const { violation, coverage } = await runSeed(1002n)
    expect(violation).toBeNull()
    expect(coverage['point.statesOnDisk']).toBe(1)
  })
})
