import { describe, expect, test } from 'vitest'
import type { CoreView } from '../../../../src/core/state.js'
import { settledIndex } from '../../../../src/node/log/entry-cache.js'

const state = (role: string, ...matches: number[]): CoreView => withPeers(role, 'replicate', matches)

function withPeers(role: string, mode: string, matches: readonly number[]): CoreView {
  const progress = new Map(matches.map((matchIndex, at) => [`n${at}`, { matchIndex, state: mode }]))
  return { role, progress } as unknown as CoreView
}

describe('settledIndex', () => {
  test('is what is applied here where nobody is sent entries', () => {
    expect(settledIndex(state('follower', 3), 9, 1)).toBe(9)
  })

  test('waits for the peer that is furthest behind', () => {
    expect(settledIndex(state('leader', 8, 5, 20), 9, 3)).toBe(5)
    expect(settledIndex(state('leader', 8, 12), 7, 3)).toBe(7)
  })

  test('keeps everything while a peer catches up with entries from the store, so that it meets those in memory', () => {
    expect(settledIndex(state('leader', 8, 5), 9, 6)).toBe(5)
    expect(settledIndex(state('leader', 8, 5), 9, 7)).toBe(0)
  })

  test.each(['probe', 'snapshot'])('does not wait for a peer that needs older entries, in state %s', (mode) => {
    expect(settledIndex(withPeers('leader', mode, [8, 5]), 9, 7)).toBe(8)
  })
})
