// Messages queued on behalf of a leadership that ends within the same turn (H128).
import type { LogEntry } from 'helios-raft'
import { afterEach, describe, expect, test } from 'vitest'
import { bytes, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster | null = null
afterEach(async () => {
  await cluster?.stop()
  cluster = null
})

describe('a leader deposed in the turn in which it probes a peer', () => {
  // Parity: R raw_node_async_entries_with_leader_change
  test("a deposed leader does not send the new term's commit index in a message of its old term (H128)", async () => {
    cluster = await new TestCluster({ options: { limits: { inflightBytes: 1 } } }).start()
    const { leader, network, clock } = cluster
    const term = leader.status().currentTerm
    const [b = '', c = ''] = cluster.ids.filter((id) => id !== leader.id)

    // 'b' has the first command but its acknowledgement is lost, so the second is held back. 'c' has neither.
    network.isLost = ({ to, message }) => message.type !== 'appendEntries' || to === c
    leader.propose(bytes(1), { timeoutMs: 60_000 }).catch(() => undefined)
    await clock.run(2)
    leader.propose(bytes(2), { timeoutMs: 60_000 }).catch(() => undefined)
    await clock.run(60)
    expect(leader.isLeader).toBe(true)
    expect(leader.status().lastIndex).toBe(3)

    // Two messages arrive in one turn: a response that triggers a probe of 'b', and committed entries from 'c' in the
    // next term that replace both commands.
    const sentBefore = network.sent.length
    network.inject(b, leader.id, {
      type: 'heartbeatResponse',
      term,
      addedAt: 0,
      round: 0,
      index: 0,
      sentMs: 1,
      boot: 1,
      echoMs: 0,
      leaseMs: 0,
    })
    const data = bytes(9)
    const entryOf = (index: number): LogEntry => ({ index, term: term + 1, type: 'command', timestamp: 0, data })
    network.inject(c, leader.id, {
      type: 'appendEntries',
      term: term + 1,
      addedAt: 0,
      prevLogIndex: 1,
      prevLogTerm: term,
      leaderCommit: 3,
      entries: [entryOf(2), entryOf(3)],
    })
    await clock.run(0)
    expect(leader.status()).toMatchObject({ role: 'follower', currentTerm: term + 1, commitIndex: 3 })

    // In the old term only the no-op was committed.
    const later = network.sent.slice(sentBefore).map(({ message }) => message)
    const commits = later.flatMap((message) =>
      'leaderCommit' in message ? [[message.term, message.leaderCommit]] : [],
    )
    for (const [sentTerm, leaderCommit] of commits) expect([sentTerm, leaderCommit]).toEqual([term, 1])
  })
})
