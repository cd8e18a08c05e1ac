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
  node.change('remove', ['a'])
  return node
}

describe('RaftCore.standsAlone', () => {
  const preVoteResponse = { type: 'preVoteResponse', term: 2, round: 1, voteGranted: false } as const
  const vote = { type: 'requestVoteResponse', term: 2, voteGranted: true } as const
  const conflict = append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 2) })
  const next = append({ term: 2, prevLogIndex: 2, prevLogTerm: 1, entries: entriesOf(3, 2) })

  it.each<[string, () => SoloCore, CoreEvent, boolean]>([
    ['a tick', follower, { type: 'tick', now }, true],
    ['the end of an installation', follower, { type: 'snapshotInstalled', now, outcome: 'installed' }, true],
    ['the founding', follower, { type: 'found', now, wallTime: 0, members: [] }, true],
    ['a read', follower, read, false],
    ['a read of a leader', leader, read, false],
    ['anything of a leader that is left out', leavingLeader, read, true],
    ['a write of a follower', follower, persisted, false],
    ['a write of a leader', leader, persisted, false],
    ['a vote of its own that becomes durable', candidate, persisted, true],
    ['one for the term before', preCandidate, persisted, true],
    ['a later term, whatever it comes with', follower, from(heartbeatResponse({ term: 3 })), true],
    ['an answer of this term', leader, from(heartbeatResponse({ term: 3 })), false],
    ['an acknowledgement', leader, from(appendResponse({ term: 3, index: 1 })), false],
    ['the heartbeat of its leader', follower, from(heartbeat({ term: 2 })), false],
    ['that of another one’s leader, to a node that campaigns', preCandidate, from(heartbeat({ term: 2 })), true],
    ['entries that follow', follower, from(next), false],
    ['entries that replace others', follower, from(conflict), true],
    ['entries for a node that campaigns', preCandidate, from(next), true],
    ['the order to take over', follower, from({ type: 'timeoutNow', term: 2 }), true],
    ['a pre-vote', follower, from(preVoteResponse), true],
    ['a vote', follower, from(vote), true],
    ['a question for its vote in this term', follower, from(requestVote({ term: 2 })), false],
  ])('standsAlone correctly decides whether a separate batch is needed for %s', (_, nodeOf, event, expected) => {
    expect(nodeOf().core?.standsAlone(event)).toBe(expected)
  })
})
