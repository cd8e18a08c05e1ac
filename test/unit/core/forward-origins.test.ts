// H115: the table of nodes that have forwarded proposals is bounded. When it is full, only a member can evict an entry.
import { expect, it } from 'vitest'
import { dropCachedResponses, MAX_FORWARD_ORIGINS } from '../../../src/core/forward-origins.js'
import { heartbeat, proposeRequest, SoloCore } from '../../support/solo-core.js'

function isAnswered(leader: SoloCore, from: string, boot = 1): boolean {
  leader.receive(from, proposeRequest({ term: leader.state.currentTerm, number: 1, boot }))
  return leader.take('proposeResponse').length > 0
}

/**
 * Creates a leader whose table is full, with cached responses for member `b` and the non-members `x1`, `x2` and so on.
 */
function leaderWithFullTable(): SoloCore {
  const leader = new SoloCore()
  leader.becomeLeader()
  isAnswered(leader, 'b')
  const { forwardOrigins } = leader.state
  const origin = forwardOrigins.get('b')!
  for (let at = 1; at < MAX_FORWARD_ORIGINS; at++) {
    forwardOrigins.set(`x${at}`, { ...origin, answers: new Map(origin.answers) })
  }
  return leader
}

it('a leader that already tracks the maximum number of proposal-forwarding nodes ignores a new node, but still answers a known node that restarted', () => {
  const leader = leaderWithFullTable()
  expect([isAnswered(leader, 'c'), isAnswered(leader, 'b', 2)]).toEqual([false, true])
})

it('a leader that tracks the maximum number of proposal-forwarding nodes makes room for a member by evicting the node that left the cluster first', () => {
  const leader = leaderWithFullTable()
  for (const id of ['b', 'x9', 'x5']) dropCachedResponses(leader, id)
  expect([isAnswered(leader, 'stranger'), isAnswered(leader, 'c')]).toEqual([false, true])
  expect(['b', 'x1', 'x5', 'x9'].filter((id) => !leader.state.forwardOrigins.has(id))).toEqual(['x9'])
})

it('a re-elected leader accepts forwarded proposals from a new node, even if it had reached its limit of forwarding nodes in its earlier term', () => {
  const leader = leaderWithFullTable()
  leader.receive('b', heartbeat({ term: 2 }))
  leader.becomeLeader()
  expect(isAnswered(leader, 'c')).toBe(true)
})
