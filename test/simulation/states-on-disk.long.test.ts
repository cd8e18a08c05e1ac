// State machines that keep their states on the simulated disk.
import { describe, expect, it } from 'vitest'
import { PlanRecorder } from '../tools/src/plan/plan-recorder.js'
import { parseScript, printScript } from '../tools/src/plan/script.js'
import { runSeed } from '../tools/src/sim/run-seed.js'
import { traceSeed } from './trace-seed.js'

describe('states on disk in the simulator', () => {
  it('commands and a backup are refused while disk space is short, and the cluster recovers (simulation seed 15)', async () => {
    const { violation, coverage } = await runSeed(15n, { profile: 'disk' })
    expect(violation).toBeNull()
    for (const bucket of ['fault.state.space', 'call.propose.rejected.RAFT_NO_SPACE', 'state.backup.RAFT_NO_SPACE']) {
      expect(coverage[bucket], bucket).toBeGreaterThan(0)
    }
  })

  it('a leader probes after the entries in flight when an acknowledgement follows a busy response, and the learner catches up (simulation seed 11000000564)', async () => {
    const { violation, steps } = await traceSeed(11_000_000_564n, { profile: 'disk' })
    expect(violation).toBeNull()
    const learner = 'n4'
    const exchange = steps
      .filter(({ to, event }) => to === learner || event?.from === learner)
      .map(({ message, event }) => message ?? event?.message)
    const probes = exchange.filter((probe, at) => {
      const rejection = exchange[at - 2]
      const acknowledgement = exchange[at - 1]
      if (rejection?.type !== 'appendEntriesResponse' || rejection.outcome !== 'busy') return false
      if (acknowledgement?.type !== 'appendEntriesResponse' || acknowledgement.outcome !== 'success') return false
      return probe?.type === 'appendEntries' && probe.entries.length === 0 && probe.prevLogIndex > rejection.index
    })
    expect(probes.length).toBeGreaterThan(0)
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
