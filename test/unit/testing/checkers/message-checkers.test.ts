// The small checkers that NodeObserver uses, each with cases that it must flag and cases that it must accept.
import { describe, expect, it } from 'vitest'
import type { CoreView, Message, ProposeResponse } from 'helios-raft/core'
import { ForwardChecker } from '../../../../src/testing/checkers/forward-checker.js'
import { StaleResponseChecker } from '../../../../src/testing/checkers/stale-response-checker.js'
import { LeaderClaims } from '../../../../src/testing/checkers/leader-claims.js'
import { appendResponse, heartbeat, requestVote } from '../../../support/solo-core.js'

const from = (id: string, message: Message) =>
  ({ type: 'receive', now: 0, wallTime: 0, budgetBytes: 0, from: id, message }) as const

describe('ForwardChecker', () => {
  const accepted: ProposeResponse = {
    type: 'proposeResponse',
    term: 1,
    boot: 1,
    number: 1,
    refusal: null,
    firstIndex: 2,
    entryTerm: 1,
  }
  const refused: ProposeResponse = { ...accepted, refusal: 'notLeader' }

  it('ForwardChecker flags a leader that rejects a forwarded proposal after having accepted that same proposal', () => {
    const watch = new ForwardChecker()
    expect([watch.onSend('b', accepted), watch.onSend('b', accepted), watch.onSend('c', refused)]).toEqual([
      null,
      null,
      null,
    ])
    expect(watch.onSend('b', { ...refused, boot: 2 })).toBeNull()
    expect(watch.onSend('b', refused)).toMatch(/refused forward 1 of b/)
  })
})

describe('StaleResponseChecker', () => {
  const leader = (matchIndex: number) =>
    ({ role: 'leader', currentTerm: 3, progress: new Map([['b', { session: 7, matchIndex }]]) }) as unknown as CoreView

  it.each([
    { term: 3, addedAt: 7, problem: null },
    { term: 2, addedAt: 7, problem: 'an appendEntriesResponse of term 2 counted in term 3' },
    { term: 3, addedAt: 0, problem: 'an appendEntriesResponse of session 0, and b is in session 7 counted' },
  ])(
    'the check for stale acks returns $problem if a leader in term 3 and replication session 7 counts an ack from term $term, session $addedAt',
    ({ problem, ...answer }) => {
      const watch = new StaleResponseChecker()
      watch.observe(leader(0), null)
      expect(watch.observe(leader(5), from('b', appendResponse({ index: 5, ...answer })))).toBe(problem)
    },
  )
})

describe('LeaderClaims', () => {
  const follower = (currentTerm: number, votedFor: string | null) => ({ currentTerm, votedFor }) as CoreView

  it('the simulator flags a follower that votes in a term whose leader it already knows, but allows a vote in the next term', () => {
    const watch = new LeaderClaims()
    watch.observe(follower(2, null), from('b', heartbeat({ term: 2 })))
    expect(watch.observe(follower(2, 'c'), from('c', requestVote({ term: 2 })))).toMatch(/voted for c in term 2/)
    expect(watch.observe(follower(3, 'd'), from('d', requestVote({ term: 3 })))).toBeNull()
  })

  it("the simulator's LeaderClaims checker detects a log that lacks entries which the current leader has announced as committed", () => {
    const watch = new LeaderClaims()
    watch.observe(follower(2, 'b'), from('b', heartbeat({ term: 2, leaderCommit: 5, echoMs: 0 })))
    watch.observe(follower(2, 'b'), from('c', heartbeat({ term: 1, leaderCommit: 9 })))
    const lacks = (lastLogIndex: number, lastLogTerm: number): boolean => watch.isAheadOf({ lastLogIndex, lastLogTerm })
    expect([lacks(4, 2), lacks(9, 1), lacks(5, 2)]).toEqual([true, true, false])
  })
})
