import { describe, expect, it } from 'vitest'
import type { CoreView, Output } from '../../../../src/core/index.js'
import { CommitBroadcastChecker } from '../../../../src/testing/checkers/commit-broadcast-checker.js'

/** Returns the violation, if any, for a leader at 100 ms that has committed all five of its entries. */
function verdictOn(matchIndex: number, deadline: number, ...sent: readonly object[]): string | null {
  const progress = new Map([['b', { matchIndex }]])
  const state = { role: 'leader', now: 100, commitIndex: 5, log: { lastIndex: 5 }, progress } as unknown as CoreView
  const messages = sent.map((message) => ({ to: 'b', message }))
  return new CommitBroadcastChecker().observe(state, { deadline, messages } as unknown as Output)
}

describe('CommitBroadcastChecker', () => {
  it('CommitBroadcastChecker flags a leader that delays telling a caught-up peer the commit index until the next heartbeat', () => {
    expect(verdictOn(5, 130)).toMatch('b holds its whole log, and is not told that 5 is committed')
    expect(verdictOn(5, 130, { type: 'heartbeat', prevLogIndex: 4, leaderCommit: 5 })).not.toBe(null)
  })

  it('CommitBroadcastChecker accepts a leader that sends its new commit index to a follower within 1 ms, and exempts lagging followers', () => {
    expect(verdictOn(5, 130, { type: 'heartbeat', prevLogIndex: 5, leaderCommit: 5 })).toBe(null)
    expect(verdictOn(5, 130, { type: 'appendRange', last: 5, leaderCommit: 5 })).toBe(null)
    expect(verdictOn(5, 101)).toBe(null)
    expect(verdictOn(4, 130)).toBe(null)
  })
})
