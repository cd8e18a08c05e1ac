import { describe, expect, it } from 'vitest'
import type { CoreView, Output } from '../../../../src/core/index.js'
import { CommitBroadcastChecker } from '../../../../src/testing/checkers/commit-broadcast-checker.js'

/** Of a leader at 100 ms whose five entries are committed. */
function verdictOn(matchIndex: number, deadline: number, ...sent: readonly object[]): string | null {
  const progress = new Map([['b', { matchIndex }]])
  const state = { role: 'leader', now: 100, commitIndex: 5, log: { lastIndex: 5 }, progress } as unknown as CoreView
  const messages = sent.map((message) => ({ to: 'b', message }))
  return new CommitBroadcastChecker().observe(state, { deadline, messages } as unknown as Output)
}

describe('NewsWatch', () => {
  it('accuses a leader that leaves a peer with its whole log to the next heartbeat', () => {
    expect(verdictOn(5, 130)).toMatch('b holds its whole log, and is not told that 5 is committed')
    expect(verdictOn(5, 130, { type: 'heartbeat', prevLogIndex: 4, leaderCommit: 5 })).not.toBe(null)
  })

  it('is silent if the peer is told, will be in a millisecond, or lacks entries', () => {
    expect(verdictOn(5, 130, { type: 'heartbeat', prevLogIndex: 5, leaderCommit: 5 })).toBe(null)
    expect(verdictOn(5, 130, { type: 'appendRange', last: 5, leaderCommit: 5 })).toBe(null)
    expect(verdictOn(5, 101)).toBe(null)
    expect(verdictOn(4, 130)).toBe(null)
  })
})
