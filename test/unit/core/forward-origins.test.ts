// H115: the table of nodes that have forwarded proposals is bounded, and only members get room in a full one.
import { expect, it } from 'vitest'
import { forgetAnswers, MAX_FORWARD_ORIGINS } from '../../../src/core/forward-origins.js'
import { heartbeat, proposeRequest, SoloCore } from '../../support/solo-core.js'

function isAnswered(leader: SoloCore, from: string, boot = 1): boolean {
  leader.receive(from, proposeRequest({ term: leader.state.currentTerm, number: 1, boot }))
  return leader.take('proposeResponse').length > 0
}

/** It remembers an answer for member `b`, and for strangers `x1`, `x2` and so on. */
function leaderWithFullTable(): SoloCore {
  const leader = new SoloCore()
  leader.becomeLeader()
  isAnswered(leader, 'b')
  const { forwardOrigins } = leader.state
  const origin = forwardOrigins.get('b')!
  for (let at = 1; at < MAX_FORWARD_ORIGINS; at++)
    forwardOrigins.set(`x${at}`, { ...origin, answers: new Map(origin.answers) })
  return leader
}

it('a full table takes no new origin while all its answers may be needed, but a new boot of a known one', () => {
  const leader = leaderWithFullTable()
  expect([isAnswered(leader, 'c'), isAnswered(leader, 'b', 2)]).toEqual([false, true])
})

it('a full table forgets the node that left first, and only for a member', () => {
  const leader = leaderWithFullTable()
  for (const id of ['b', 'x9', 'x5']) forgetAnswers(leader, id)
  expect([isAnswered(leader, 'stranger'), isAnswered(leader, 'c')]).toEqual([false, true])
  expect(['b', 'x1', 'x5', 'x9'].filter((id) => !leader.state.forwardOrigins.has(id))).toEqual(['x9'])
})

it('a new leadership begins with an empty table', () => {
  const leader = leaderWithFullTable()
  leader.receive('b', heartbeat({ term: 2 }))
  leader.becomeLeader()
  expect(isAnswered(leader, 'c')).toBe(true)
})
