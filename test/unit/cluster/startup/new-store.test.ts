// Tests a process that restarts without its disk, on a machine whose wall clock differs from that of its first start.
// @module-tag slow
import type { Clock } from 'helios-raft'
import { afterEach, expect, it } from 'vitest'
import { SILENT } from '../../../support/fake-runtime.js'
import { ProcessCluster } from '../process-cluster.js'

const sim = { current: new ProcessCluster() }
afterEach(() => sim.current.stop())

it.each([-3_600_000, 3_600_000])(
  'a member that restarts with an empty store and a clock offset of %i ms can write, and is promoted to voter without a leader change',
  async (offsetMs) => {
    const processes = new ProcessCluster()
    sim.current = processes
    const nodeAt = (aheadMs: number) => {
      const clock: Clock = {
        now: () => processes.clock.now(),
        wallTime: () => processes.clock.wallTime() + 7_200_000 + aheadMs,
        schedule: (atMs, fire) => processes.clock.schedule(atMs, fire),
      }
      return { node: { clock, logger: SILENT, electionTimeoutMs: 200, heartbeatIntervalMs: 50 } }
    }
    await processes.bootstrap(['a', 'b'], () => nodeAt(0))
    await processes.add('c', nodeAt(0))
    await processes.until(() => processes.voters.length === 3)
    const { currentTerm } = processes.leader.node.status()
    await processes.closeAndWipe('c')
    const returned = await processes.open('c', nodeAt(offsetMs))
    await processes.until(() => returned.health().ready && processes.voters.length === 3)
    await processes.settled(returned.map('m').set('k', 1))
    expect(processes.leader.node.status().currentTerm).toBe(currentTerm)
  },
)
