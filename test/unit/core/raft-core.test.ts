// Which events may change the term or role, or truncate the log. The driver processes its pending Output before such an
// event.
import type { CoreEvent, Message } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import {
  append,
  appendResponse,
  entriesOf,
  heartbeat,
  heartbeatResponse,
  requestVote,
  SoloCore,
} from '../../support/solo-core.js'

const now = 10_000
const from = (message: Message): CoreEvent => {
  return { type: 'receive', now, wallTime: 0, from: 'b', message, budgetBytes: 1_000 }
}
const read: CoreEvent = { type: 'read', now, wallTime: 0, id: 1, byLease: false }
const persisted: CoreEvent = { type: 'persisted', now, hardState: null, index: 0, epoch: 0 }

const follower = () => new SoloCore({ terms: [1, 1], currentTerm: 2 })
function preCandidate(): SoloCore {
  const node = follower()
  node.timeOut()
  return node
}
function candidate(): SoloCore {
  const node = follower()
  node.becomeCandidate()
  return node
}
function leader(): SoloCore {
  const node = follower()
  node.becomeLeader()
  return node
}
/** Creates a leader that has appended its own removal, which is not committed yet. */
function leavingLeader(): SoloCore {
  const node = leader()
  node.acknowledge('b', 3)
  node.change('remove', ['a'], true)
  return node
}

describe('RaftCore.standsAlone', () => {
  const preVoteResponse = { type: 'preVoteResponse', term: 2, round: 1, voteGranted: false } as const
  const vote = { type: 'requestVoteResponse', term: 2, voteGranted: true } as const
  const conflict = append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 2) })
  const next = append({ term: 2, prevLogIndex: 2, prevLogTerm: 1, entries: entriesOf(3, 2) })

  it.each<[string, () => SoloCore, CoreEvent, boolean]>([
    ['a tick', follower, { type: 'tick', now }, true],
    ['a completed snapshot install', follower, { type: 'snapshotInstalled', now, outcome: 'installed' }, true],
    ['the bootstrap event', follower, { type: 'found', now, wallTime: 0, members: [] }, true],
    ['a read', follower, read, false],
    ['a read on a leader', leader, read, false],
    ['any event on a leader that has removed itself', leavingLeader, read, true],
    ['a completed write on a follower', follower, persisted, false],
    ['a completed write on a leader', leader, persisted, false],
    ['a completed write on a candidate', candidate, persisted, true],
    ['a completed write on a pre-candidate', preCandidate, persisted, true],
    ['any message with a higher term', follower, from(heartbeatResponse({ term: 3 })), true],
    ['a response in the current term', leader, from(heartbeatResponse({ term: 3 })), false],
    ['an acknowledgement', leader, from(appendResponse({ term: 3, index: 1 })), false],
    ['a heartbeat to a follower', follower, from(heartbeat({ term: 2 })), false],
    ['a heartbeat to a pre-candidate', preCandidate, from(heartbeat({ term: 2 })), true],
    ['entries that extend the log', follower, from(next), false],
    ['conflicting entries', follower, from(conflict), true],
    ['entries sent to a pre-candidate', preCandidate, from(next), true],
    ['TimeoutNow', follower, from({ type: 'timeoutNow', term: 2 }), true],
    ['a pre-vote response', follower, from(preVoteResponse), true],
    ['a vote response', follower, from(vote), true],
    ['a RequestVote in the current term', follower, from(requestVote({ term: 2 })), false],
  ])(
    'the Raft core correctly decides whether an event must be processed separately instead of batched with other events: %s',
    (_, nodeOf, event, expected) => {
      expect(nodeOf().core?.standsAlone(event)).toBe(expected)
    },
  )
})
