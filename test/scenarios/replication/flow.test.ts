// What a leader sends to a peer, and when: one probe at a time until one matches, the effect of each response, and the
// contents of heartbeats. The in-flight window that follows is tested in window.test.ts.
import { describe, expect, it } from 'vitest'
import { between, both, CoreCluster, ofType } from '../../support/core-cluster.js'
import { appendResponse, SoloCore } from '../../support/solo-core.js'
import { answerHeartbeat, leaderOf, progressOf, sentTo, streaming } from './leaders.js'

describe('a probe', () => {
  // Parity: E SendAppendForProgressProbe
  it("while probing for a follower's log position, a leader resends an unanswered AppendEntries only after a later heartbeat is answered", () => {
    const leader = leaderOf()
    for (let round = 0; round < 3; round++) {
      for (const command of ['x', 'y']) leader.propose(command)
      expect(sentTo(leader)).toEqual([])
      expect(progressOf(leader)).toMatchObject({ state: 'probe', probeSent: true, nextIndex: 1 })
      leader.tick(30)
      answerHeartbeat(leader, 'c')
      leader.sent = []
      answerHeartbeat(leader)
      const [probe, ...more] = sentTo(leader)
      expect([probe?.[0], more]).toEqual([0, []])
      // A second response within the same interval triggers no probe.
      answerHeartbeat(leader)
      expect(sentTo(leader)).toEqual([])
    }
  })

  // Parity: E LeaderIncreaseNext
  it("proposals advance a follower's nextIndex during normal replication, but not while the leader is still probing for its log position", () => {
    const leader = leaderOf({ terms: [1, 1] })
    expect(progressOf(leader)?.nextIndex).toBe(3)
    leader.propose('x')
    expect(progressOf(leader)?.nextIndex).toBe(3)
    leader.acknowledge('b', 3)
    expect(progressOf(leader)?.nextIndex).toBe(5)
    leader.propose('y')
    leader.propose('z')
    expect(progressOf(leader)?.nextIndex).toBe(7)
  })

  // Parity: E MsgAppRespWaitReset
  it('a leader keeps replicating to one follower while another follower has not answered its first AppendEntries', () => {
    const leader = leaderOf()
    leader.acknowledge('b', 1)
    expect(leader.state.commitIndex).toBe(1)
    leader.propose('x')
    expect(sentTo(leader, 'c')).toEqual([])
    leader.propose('y')
    expect(sentTo(leader)).toEqual([[2, 3]])
    // However late c responds, it then gets all missing entries in one message.
    leader.acknowledge('c', 1)
    expect(sentTo(leader, 'c')).toEqual([[1, 2, 3]])
  })
})

describe("a follower's response", () => {
  /** The log has entries 1..3. b was probed with prevLogIndex 2 and has acknowledged nothing yet. */
  const table = [
    { what: 'a success', answer: { index: 2 }, match: 2, next: 4, sends: [[2, 3]], commits: 0 },
    { what: 'a success beyond prevLogIndex', answer: { index: 3 }, match: 3, next: 4, sends: [], commits: 3 },
    { what: 'a success beyond the log', answer: { index: 4 }, match: 0, next: 3, sends: [], commits: 0 },
    { what: 'a success at index 0', answer: { index: 0 }, match: 0, next: 4, sends: [[0, 1, 2, 3]], commits: 0 },
    {
      what: 'a rejection',
      answer: { outcome: 'mismatch', index: 2 },
      match: 0,
      next: 1,
      sends: [[0, 1, 2, 3]],
      commits: 0,
    },
    { what: 'a stale rejection', answer: { outcome: 'mismatch', index: 3 }, match: 0, next: 3, sends: [], commits: 0 },
    { what: 'a busy response', answer: { outcome: 'busy', index: 2 }, match: 0, next: 3, sends: [], commits: 0 },
  ] as const

  // Parity: E LeaderAppResp
  it.each(table)(
    'when a follower answers a log probe with $what, the leader has matchIndex $match, nextIndex $next, commitIndex $commits and sends $sends',
    (row) => {
      const leader = leaderOf({ terms: [1, 1] })
      leader.receive('b', { ...appendResponse({ term: 2, index: 0 }), ...row.answer })
      const { match, next, sends, commits } = row
      expect(progressOf(leader)).toMatchObject({ matchIndex: match, nextIndex: next })
      expect(sentTo(leader)).toEqual(sends)
      expect(leader.state.commitIndex).toBe(commits)
    },
  )

  // Parity: E HandleHeartbeatResp
  it('heartbeat responses make the leader resend missing entries until they are acknowledged', () => {
    const leader = streaming()
    leader.propose('x')
    for (let lost = 0; lost < 3; lost++) {
      leader.tick(30)
      answerHeartbeat(leader, 'c')
      leader.sent = []
      answerHeartbeat(leader)
      expect(sentTo(leader)).toEqual([[2]])
      leader.receive('b', appendResponse({ term: 1, outcome: 'mismatch', index: 2, hintIndex: 1, hintTerm: 1 }))
      expect(sentTo(leader)).toEqual([[1, 2]])
      leader.acknowledge('b', 1)
    }
    leader.acknowledge('b', 2)
    leader.sent = []
    for (let idle = 0; idle < 3; idle++) {
      leader.tick(30)
      answerHeartbeat(leader)
      expect(sentTo(leader)).toEqual([])
    }
  })

  // Parity: W duplicate_does_not_decrement_match_idx
  it("duplicate or reordered acknowledgements do not move a follower's progress backwards", () => {
    const leader = streaming()
    for (const command of ['x', 'y', 'z']) leader.propose(command)
    for (const index of [3, 3, 2, 1, 4, 4, 2]) leader.acknowledge('b', index)
    expect(progressOf(leader)).toMatchObject({ state: 'replicate', matchIndex: 4, nextIndex: 5, inflight: [] })
    expect(leader.state.commitIndex).toBe(4)
  })
})

describe('heartbeats', () => {
  // Parity: E RecvMsgBeat
  it('only a leader sends heartbeats', () => {
    const roles = {
      follower: () => {},
      preCandidate: (node: SoloCore) => node.timeOut(),
      candidate: (node: SoloCore) => node.becomeCandidate(),
      leader: (node: SoloCore) => node.becomeLeader(),
    }
    for (const [role, become] of Object.entries(roles)) {
      const node = new SoloCore()
      become(node)
      node.sent = []
      node.tick(30)
      expect(node.state.role).toBe(role)
      const beats = node.take('heartbeat').map(({ to, message }) => [to, message.prevLogIndex])
      expect(beats, role).toEqual(
        role === 'leader'
          ? [
              ['b', 0],
              ['c', 0],
            ]
          : [],
      )
    }
  })

  // Parity: E BcastBeat
  it("a heartbeat does not advance a follower's commitIndex past the entries that the leader knows the follower has", () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.settle()
    const beside = both(ofType('appendEntries'), between('a', 'c'))
    for (const command of ['x', 'y']) cluster.node('a').propose(command)
    cluster.settle((packet) => !beside(packet))
    expect(cluster.node('a').state.commitIndex).toBe(3)
    cluster.advance(30)
    cluster.settle(ofType('heartbeat', 'heartbeatResponse'))
    expect(cluster.node('b').state.commitIndex).toBe(3)
    expect(cluster.node('c').state.commitIndex).toBe(1)
  })
})

describe('reordered replication messages', () => {
  // Parity: E LogReplicationWithReorderedMessage
  it('logs converge when AppendEntries and their responses arrive in reverse order', () => {
    const cluster = new CoreCluster({ inflightMessages: 8, appendEntries: 1 })
    cluster.elect('a')
    for (const command of ['1', '2', '3', '4', '5', '6']) cluster.node('a').propose(command)
    // Deliver the entries in reverse order, and then the responses in reverse order.
    const entries = both(ofType('appendEntries'), between('a', 'b'))
    for (const packet of cluster.network.filter(entries).reverse()) cluster.deliverPacket(packet)
    const answers = both(ofType('appendEntriesResponse'), between('b', 'a'))
    for (const packet of cluster.network.filter(answers).reverse()) cluster.deliverPacket(packet)
    cluster.settle()
    expect(cluster.node('b').log).toEqual(cluster.node('a').log)
    expect(cluster.node('a').state.progress.get('b')).toMatchObject({ state: 'replicate', matchIndex: 7, nextIndex: 8 })
  })
})
