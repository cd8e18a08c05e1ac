import { describe, expect, it } from 'vitest'
import { newProgress } from '../../../../src/core/progress.js'
import { initialState } from '../../../../src/core/initial-state.js'
import { CompactionChecker } from '../../../../src/testing/checkers/compaction-checker.js'
import { CORE_OPTIONS } from '../../../support/test-cluster.js'

/**
 * Returns the violation, if any, for a leader since 0 ms that compacts up to index 5 at 1,000 ms. Its peer `b` holds 3
 * entries and last responded at `contactAt`.
 */
function violationOf(contactAt: number, quorumCheckSince = 0): string | null {
  const log = {
    hardState: { currentTerm: 1, votedFor: null },
    firstIndex: 1,
    lastIndex: 9,
    previousTerm: 0,
    termRuns: [{ first: 1, term: 1 }],
  }
  const state = initialState(CORE_OPTIONS, { ...log, logTime: 0, configuration: null }, 0)
  state.role = 'leader'
  state.progress.set('b', { ...newProgress(9, 0), matchIndex: 3, contactAt })
  const watch = new CompactionChecker(100)
  state.quorumCheckSince = 0
  expect(watch.observe(state, null)).toBe(null)
  state.now = 1_000
  state.log.baseIndex = 5
  state.quorumCheckSince = quorumCheckSince
  return watch.observe(state, null)
}

describe('CompactionChecker', () => {
  it('CompactionChecker flags a leader that compacts entries needed by a peer active within an election timeout', () => {
    expect(violationOf(901)).toMatch(/forgot up to 5, and hears b, which holds 3/)
    expect(violationOf(900)).toBe(null)
  })

  it('CompactionChecker lets a leader compact entries that an unresponsive follower still needs', () => {
    expect(violationOf(700, 1_000)).toBe(null)
  })
})
