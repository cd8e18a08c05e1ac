// The leader's in-flight window for each peer (H24, H28, H29, H129) and its own log (H26, H127).
import * as fc from 'fast-check'
import type { AppendEntries } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { both, CoreCluster, diskOf, ofType, to } from '../../support/core-cluster.js'
import {
  append,
  appendResponse,
  entriesOf,
  heartbeatResponse,
  proposeRequest,
  SoloCore,
  type SoloOptions,
} from '../../support/solo-core.js'

function leaderOf(options: SoloOptions = {}): SoloCore {
  const leader = new SoloCore(options)
  leader.becomeLeader()
  leader.sent = []
  return leader
}

function progressOf(leader: SoloCore, peer: string) {
  const progress = leader.state.progress.get(peer)
  if (progress === undefined) throw new Error(`${peer} has no progress`)
  return progress
}

const appendsTo = (leader: SoloCore, peer: string): AppendEntries[] =>
  leader
    .take('appendEntries')
    .filter((sent) => sent.to === peer)
    .map((sent) => sent.message)

describe('probe', () => {
  // Parity: E ProgressPaused
  it('the leader sends a follower one AppendEntries at a time until the follower accepts one, and only afterwards streams further entries', () => {
    const leader = leaderOf({ terms: [1, 1] })
    leader.propose('x')
    leader.propose('y')
    expect(appendsTo(leader, 'b')).toEqual([])
    leader.acknowledge('b', 3)
    expect(progressOf(leader, 'b').state).toBe('replicate')
    expect(appendsTo(leader, 'b')).toMatchObject([{ prevLogIndex: 3, entries: [{ index: 4 }, { index: 5 }] }])
  })

  // Parity: E ProgressResumeByHeartbeatResp
  it('H29: the leader resends an unanswered probe after a heartbeat interval, and not before', () => {
    const leader = leaderOf()
    leader.tick(29)
    leader.receive('b', heartbeatResponse({ term: 1 }))
    expect(appendsTo(leader, 'b')).toEqual([])
    leader.tick(1)
    leader.receive('b', heartbeatResponse({ term: 1 }))
    expect(appendsTo(leader, 'b')).toMatchObject([{ prevLogIndex: 0, entries: [{ index: 1 }] }])
  })

  // Parity: C Disconnect
  it("when a follower's connection closes and reopens, the leader resumes probing its log at nextIndex, not at the first entry", () => {
    const leader = leaderOf({ terms: [1, 1, 1, 2, 2] })
    leader.peerStatus('b', 'closed')
    leader.peerStatus('b', 'up')
    expect(appendsTo(leader, 'b')).toMatchObject([{ prevLogIndex: 5, entries: [{ index: 6 }] }])
  })

  it("after a follower answers AppendEntries with 'busy', the leader retries from the same nextIndex after the next heartbeat response", () => {
    const leader = leaderOf({ terms: [1, 1, 1, 2, 2] })
    leader.receive('b', appendResponse({ term: 3, outcome: 'busy', index: 5 }))
    expect(appendsTo(leader, 'b')).toEqual([])
    leader.tick(30)
    leader.receive('b', heartbeatResponse({ term: 3 }))
    expect(appendsTo(leader, 'b')).toMatchObject([{ prevLogIndex: 5, entries: [{ index: 6 }] }])
  })

  it('H24: the leader ignores a rejection of an earlier probe', () => {
    const leader = leaderOf({ terms: [1, 1, 1, 2, 2] })
    leader.receive('b', appendResponse({ term: 3, outcome: 'mismatch', index: 5, hintIndex: 3, hintTerm: 1 }))
    expect(progressOf(leader, 'b').nextIndex).toBe(4)
    leader.receive('b', appendResponse({ term: 3, outcome: 'mismatch', index: 5, hintIndex: 0, hintTerm: 0 }))
    expect(progressOf(leader, 'b').nextIndex).toBe(4)
  })
})

describe('replicate', () => {
  function streaming(options: SoloOptions = {}): SoloCore {
    const leader = leaderOf(options)
    leader.acknowledge('b', leader.state.log.lastIndex)
    leader.sent = []
    return leader
  }

  // Parity: E ProgressFlowControl; C PipelineMaxInflight; H Pipeline_MaxRPCsInFlight
  it('the leader pipelines up to inflightMessages appends without waiting for responses', () => {
    for (const inflightMessages of [1, 2, 3]) {
      const leader = streaming({ inflightMessages })
      for (let count = 0; count < 5; count++) leader.propose('x')
      expect(appendsTo(leader, 'b')).toHaveLength(inflightMessages)
      leader.acknowledge('b', 2)
      expect(appendsTo(leader, 'b')).toHaveLength(1)
    }
  })

  it('the leader puts at most appendEntries entries into one message', () => {
    const leader = streaming({ appendEntries: 3 })
    leader.propose('1', '2', '3', '4', '5', '6', '7')
    expect(appendsTo(leader, 'b').map(({ entries }) => entries.length)).toEqual([3, 3, 1])
  })

  it('H29: a heartbeat response recovers an in-flight window that is full of lost messages', () => {
    const leader = streaming({ inflightMessages: 2 })
    for (let count = 0; count < 4; count++) leader.propose('x')
    leader.tick(30)
    leader.sent = []
    leader.receive('b', heartbeatResponse({ term: 1 }))
    const [question] = appendsTo(leader, 'b')
    expect(question).toMatchObject({ prevLogIndex: 3, entries: [] })
    leader.receive('b', appendResponse({ term: 1, outcome: 'mismatch', index: 3, hintIndex: 1, hintTerm: 1 }))
    expect(appendsTo(leader, 'b')).toMatchObject([{ prevLogIndex: 1 }])
  })

  // Parity: O t90 stale last log id
  it('H24: a stale acknowledgement or one from another term does not change matchIndex', () => {
    const leader = streaming()
    leader.propose('x')
    leader.propose('y')
    leader.acknowledge('b', 3)
    leader.acknowledge('b', 2)
    expect(progressOf(leader, 'b').matchIndex).toBe(3)
    leader.propose('z')
    leader.receive('c', appendResponse({ term: 0, index: 4 }))
    expect(progressOf(leader, 'c').matchIndex).toBe(0)
  })

  it('the leader ignores responses from another replication session', () => {
    const leader = streaming()
    leader.propose('x')
    const before = structuredClone(progressOf(leader, 'b'))
    for (const outcome of ['success', 'mismatch', 'busy'] as const) {
      leader.receive('b', appendResponse({ term: 1, index: 2, outcome, addedAt: 7 }))
    }
    leader.receive('b', heartbeatResponse({ term: 1, round: 9, addedAt: 7 }))
    expect(progressOf(leader, 'b')).toEqual(before)
  })

  it('the leader ignores an acknowledgement beyond its own log', () => {
    const leader = streaming()
    leader.acknowledge('b', 99)
    expect(progressOf(leader, 'b').matchIndex).toBe(1)
    expect(leader.state.commitIndex).toBe(1)
  })

  // Parity: E RecvMsgUnreachable; C PipelineDisconnect
  it('the leader falls back to probing from matchIndex when the connection resets', () => {
    const leader = streaming()
    leader.propose('x')
    leader.propose('y')
    leader.sent = []
    leader.peerStatus('b', 'reset')
    leader.peerStatus('b', 'up')
    const sent = leader.sent.filter((one) => one.to === 'b').map((one) => one.message.type)
    expect(sent).toEqual(['heartbeat', 'appendEntries'])
    expect(appendsTo(leader, 'b')).toMatchObject([{ prevLogIndex: 1, entries: [{ index: 2 }, { index: 3 }] }])
  })

  it("when outgoing entries are dropped before reaching the network, the leader resends them after the follower's next heartbeat response", () => {
    const leader = streaming()
    for (const command of ['x', 'y', 'z']) leader.propose(command)
    leader.sent = []
    leader.step({ type: 'outboundDropped', now: leader.clock, peer: 'b', index: 3 })
    expect(leader.sent).toEqual([])
    leader.tick(30)
    leader.receive('b', heartbeatResponse({ term: 1 }))
    expect(appendsTo(leader, 'b')).toMatchObject([{ prevLogIndex: 2, entries: [{ index: 3 }, { index: 4 }] }])
  })

  it('the leader keeps pipelining when the dropped entries are ones that it has yet to send', () => {
    const leader = streaming()
    leader.step({ type: 'outboundDropped', now: leader.clock, peer: 'b', index: progressOf(leader, 'b').nextIndex })
    leader.propose('x')
    expect(appendsTo(leader, 'b')).toMatchObject([{ prevLogIndex: 1, entries: [{ index: 2 }] }])
  })
})

describe('heartbeats', () => {
  // Parity: E BcastBeat
  it('H129: a heartbeat carries matchIndex, not nextIndex - 1, so overtaking an append causes no conflict', () => {
    const leader = leaderOf({ terms: [1, 1] })
    leader.acknowledge('b', 3)
    leader.propose('x')
    leader.sent = []
    leader.tick(30)
    const beats = leader.take('heartbeat')
    expect(beats.find((sent) => sent.to === 'b')?.message).toMatchObject({ prevLogIndex: 3, prevLogTerm: 2 })
    expect(beats.find((sent) => sent.to === 'c')?.message).toMatchObject({ prevLogIndex: 0, prevLogTerm: 0 })
  })

  it('a heartbeat response leaves matchIndex and nextIndex unchanged unless it reports that an acknowledged entry is missing', () => {
    const leader = leaderOf({ terms: [1, 1] })
    leader.acknowledge('b', 3)
    for (const index of [0, 3, 4]) {
      leader.receive('b', heartbeatResponse({ term: 2, index }))
      expect(progressOf(leader, 'b')).toMatchObject({ matchIndex: 3, nextIndex: 4 })
    }
  })
})

describe('a response to a stale leader', () => {
  it('a follower rejects a stale-term AppendEntries with its newer term, and the sender ignores that rejection if it now leads the newer term (H10)', () => {
    const follower = new SoloCore({ terms: [1, 1], currentTerm: 4 })
    follower.receive('b', append({ term: 3, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 1) }))
    const answer = follower.last('appendEntriesResponse')
    expect(answer).toMatchObject({ term: 4, outcome: 'mismatch', index: 0 })
    // The recipient may be leader of the new term by now. The response must then have no effect.
    const leader = leaderOf({ terms: [1, 1, 2, 3], currentTerm: 3 })
    const before = progressOf(leader, 'b').nextIndex
    leader.receive('b', answer)
    expect(progressOf(leader, 'b').nextIndex).toBe(before)
    expect(leader.sent).toEqual([])
  })
})

describe('backtracking', () => {
  // Generates two possible logs. After a common prefix they share no term, because log matching would make those
  // entries equal (§5.3).
  const rising = (low: number) =>
    fc.array(fc.nat(5), { maxLength: 16 }).map((terms) => terms.map((term) => low + 2 * term).sort((x, y) => x - y))
  const logs = fc.tuple(fc.array(fc.constant(1), { maxLength: 8 }), rising(2), rising(3))

  it("H28: the leader finds where a follower's log diverges from its own with about one AppendEntries per distinct term in the two logs", async () => {
    const property = fc.property(logs, ([prefix, left, right]) => {
      const ours = [...prefix, ...left]
      const theirs = [...prefix, ...right]
      const cluster = new CoreCluster({
        voters: ['a', 'b', 'c'],
        disks: { a: diskOf(ours, 14), b: diskOf(theirs, 14) },
      })
      // c has an empty log and votes for a, so b's vote is not needed.
      cluster.cut('a', 'b')
      cluster.elect('a')
      cluster.heal()
      cluster.node('a').peerStatus('b', 'up')
      let probes = 0
      cluster.onDeliver = ({ to: receiver, message }) => {
        if (receiver === 'b' && message.type === 'appendEntries') probes += 1
      }
      cluster.settle()
      expect(cluster.node('b').log).toEqual(cluster.node('a').log)
      expect(probes).toBeLessThanOrEqual(new Set([...ours, ...theirs]).size + 3)
    })
    await fc.assert(property, { numRuns: 200 })
  })
})

describe("the leader's own log", () => {
  // Parity: E ProgressLeader
  // Hazard: H27
  it('the leader sends an entry before it is durable locally, but counts its own copy only afterwards', () => {
    const leader = leaderOf({ voters: ['a', 'b'] })
    leader.acknowledge('b', 1)
    leader.persistence = 'later'
    leader.sent = []
    leader.propose('x')
    expect(appendsTo(leader, 'b')).toHaveLength(1)
    leader.acknowledge('b', 2)
    expect(leader.state.commitIndex).toBe(1)
    leader.persist()
    expect(leader.state.commitIndex).toBe(2)
  })

  it("an entry can commit without the leader's own disk, but the leader applies it only once it is durable", () => {
    const leader = leaderOf()
    leader.acknowledge('b', 1)
    leader.persistence = 'later'
    leader.propose('x')
    leader.acknowledge('b', 2)
    leader.acknowledge('c', 2)
    expect(leader.state).toMatchObject({ commitIndex: 2, lastApplied: 1 })
    leader.persist()
    expect(leader.state.lastApplied).toBe(2)
  })

  it("a follower responds 'busy' to new entries that exceed its memory budget, but does not count entries that it already has against the budget", () => {
    const follower = new SoloCore({ currentTerm: 1 })
    const entries = entriesOf(1, 1, 1)
    const sizeBytes = entries.reduce((sum, entry) => sum + entry.data.length, 0)
    follower.budgetBytes = sizeBytes - 1
    follower.receive('b', append({ term: 1, entries }))
    expect(follower.last('appendEntriesResponse')).toMatchObject({ outcome: 'busy', index: 0 })
    expect(follower.state.log.lastIndex).toBe(0)
    follower.budgetBytes = sizeBytes
    follower.receive('b', append({ term: 1, entries }))
    expect(follower.last('appendEntriesResponse')).toMatchObject({ outcome: 'success', index: 2 })
    follower.budgetBytes = 0
    follower.receive('b', append({ term: 1, entries }))
    expect(follower.last('appendEntriesResponse')).toMatchObject({ outcome: 'success', index: 2 })
  })

  it("the leader rejects forwarded commands beyond its byte budget as 'overloaded'", () => {
    const leader = leaderOf()
    const command = new Uint8Array(10)
    leader.budgetBytes = 19
    leader.receive('b', proposeRequest({ term: 1, number: 1, commands: [command, command] }))
    expect(leader.last('proposeResponse').refusal).toBe('overloaded')
    leader.budgetBytes = 20
    leader.receive('b', proposeRequest({ term: 1, number: 2, commands: [command, command] }))
    expect(leader.last('proposeResponse').refusal).toBeNull()
  })

  it('H102: election and commit work with terms beyond 32 bits', () => {
    const node = new SoloCore({ terms: [2 ** 40], currentTerm: 2 ** 40 })
    node.becomeLeader()
    node.acknowledge('b', 2)
    expect(node.state).toMatchObject({ currentTerm: 2 ** 40 + 1, commitIndex: 2 })
  })

  it("H127: a duplicate AppendEntries does not set back the follower's clock for entry timestamps", () => {
    const cluster = new CoreCluster()
    cluster.elect('a').propose('x')
    const packet = cluster.network.find(both(ofType('appendEntries'), to('b')))
    cluster.settle()
    const { logTime } = cluster.node('b').state
    if (packet !== undefined) cluster.node('b').receive('a', packet.message)
    expect(cluster.node('b').state.logTime).toBe(logTime)
  })
})
