import { describe, expect, test } from 'vitest'
import type { CoreView } from '../../../../src/core/state.js'
import { settledIndex } from '../../../../src/node/log/entry-cache.js'

const state = (role: string, ...matches: number[]): CoreView => withPeers(role, 'replicate', matches)

function withPeers(role: string, mode: string, matches: readonly number[]): CoreView {
  const progress = new Map(matches.map((matchIndex, at) => [`n${at}`, { matchIndex, state: mode }]))
  return { role, progress } as unknown as CoreView
}

describe('settledIndex', () => {
  test('on a follower, the log entry cache treats all entries up to the applied index as no longer needed', () => {
    expect(settledIndex(state('follower', 3), 9, 1)).toBe(9)
  })

  test("on a leader, the log entry cache treats entries as no longer needed only up to the slowest follower's matchIndex", () => {
    expect(settledIndex(state('leader', 8, 5, 20), 9, 3)).toBe(5)
    expect(settledIndex(state('leader', 8, 12), 7, 3)).toBe(7)
  })

  test("while a follower is catching up from the leader's disk, the leader's log entry cache treats all cached entries as still needed", () => {
    expect(settledIndex(state('leader', 8, 5), 9, 6)).toBe(5)
    expect(settledIndex(state('leader', 8, 5), 9, 7)).toBe(0)
  })

  test.each(['probe', 'snapshot'])(
    "the leader's log entry cache does not retain entries for a follower in the %s state whose next entry has already been evicted",
    (mode) => {
      expect(settledIndex(withPeers('leader', mode, [8, 5]), 9, 7)).toBe(8)
    },
  )
})
