// What a node logs after its process was paused (H105).
import { describe, expect, it } from 'vitest'
import { LONG_PAUSE_MS, PauseWatch } from '../../../../src/node/reporting/pause-watch.js'
import { bytes, TestCluster } from '../../../support/test-cluster.js'

async function started(ids = ['a', 'b', 'c']) {
  const warnings: string[] = []
  const warn = ({ node }: { node?: string }, text: string): void => void warnings.push(`${node}: ${text}`)
  const logger = { debug() {}, info() {}, warn, error: warn }
  const cluster = await new TestCluster({ ids, options: { logger } }).start()
  await cluster.clock.run(1_000)
  warnings.length = 0
  return { cluster, warnings }
}

describe('a node after a process pause', () => {
  it('after its process was paused, a node logs one warning about the pause, and none about a slow disk or unreachable peers', async () => {
    const { cluster, warnings } = await started()
    const { leader, clock, network } = cluster
    const store = cluster.store(leader.id)
    const peer = cluster.followers[0]!.id
    store.isHeld = true
    const proposal = leader.propose(bytes(1), { timeoutMs: 60_000 })
    await clock.run(10)
    clock.jump(15_000)
    network.local(leader.id).peerStatus(peer, 'reset')
    await clock.run(10)
    store.isHeld = false
    store.release()
    await cluster.settled(proposal)
    await clock.run(1_000)
    expect(warnings.toSorted()).toEqual(
      cluster.ids.map((id) => expect.stringMatching(`^${id}: .* this process was paused for 15 s: `)),
    )
    expect(leader.isLeader).toBe(true)
    network.local(leader.id).peerStatus(peer, 'reset')
    expect(warnings.at(-1)).toBe(`${leader.id}: Peer unreachable`)
    await cluster.stop()
  })

  it('a node still warns of a slow fsync if its disk remains stalled after the process resumes from a pause', async () => {
    const { cluster, warnings } = await started(['a'])
    cluster.store('a').isHeld = true
    cluster.leader.propose(bytes(1)).catch(() => {})
    await cluster.clock.run(10)
    cluster.clock.jump(15_000)
    await cluster.clock.run(2_000)
    expect(warnings).toEqual([expect.stringContaining('was paused'), expect.stringContaining('Slow fsync, still')])
    await cluster.stop()
  })
})

describe('a node that waits for its disk while it stops', () => {
  it('a node that waits for a slow disk write during stop() does not log the wait as a process pause', async () => {
    const { cluster, warnings } = await started(['a'])
    cluster.store('a').isHeld = true
    cluster.leader.propose(bytes(1)).catch(() => {})
    await cluster.clock.run(10)
    const stopping = cluster.leader.stop({ transferMs: 0 }).catch(() => {})
    await cluster.clock.run(2 * LONG_PAUSE_MS)
    cluster.store('a').release()
    await cluster.settled(stopping)
    expect(warnings.join()).not.toContain('was paused')
  })
})

describe('PauseWatch', () => {
  it.each([
    [LONG_PAUSE_MS - 1, []],
    [LONG_PAUSE_MS, [LONG_PAUSE_MS]],
    [LONG_PAUSE_MS + 1, [LONG_PAUSE_MS + 1]],
  ])("when the node's event loop runs %d ms late, PauseWatch reports the process pauses %j", (lateMs, told) => {
    const pauses: number[] = []
    const watch = new PauseWatch({ electionTimeoutMs: 10_000 }, (pausedMs) => pauses.push(pausedMs))
    watch.onTurn(100_000)
    watch.onTurn(105_000 + lateMs)
    watch.onTurn(105_000 + lateMs)
    expect(pauses).toEqual(told)
  })
})
