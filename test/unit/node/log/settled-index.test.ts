import { describe, expect, test } from 'vitest'
import type { CoreView } from '../../../../src/core/state.js'
import { settledIndex } from '../../../../src/node/log/entry-cache.js'

const state = (role: string, ...matches: number[]): CoreView => withPeers(role, 'replicate', matches)

function withPeers(role: string, mode: string, matches: readonly number[]): CoreView {
  const progress = new Map(matches.map((matchIndex, at) => [`n${at}`, { matchIndex, state: mode }]))
  return { role, progress } as unknown as CoreView
}

describe('settledIndex', () => {
  test('settledIndex (the last entry that the cache no longer needs) is the applied index on a node that is not replicating', () => {
    expect(settledIndex(state('follower', 3), 9, 1)).toBe(9)
  })

  test('settledIndex on a leader is capped by the matchIndex of the slowest peer', () => {
    expect(settledIndex(state('leader', 8, 5, 20), 9, 3)).toBe(5)
    expect(settledIndex(state('leader', 8, 12), 7, 3)).toBe(7)
  })

  test('settledIndex is 0 while a peer catches up from disk, so that the cache keeps its entries until the peer reaches them', () => {
    expect(settledIndex(state('leader', 8, 5), 9, 6)).toBe(5)
    expect(settledIndex(state('leader', 8, 5), 9, 7)).toBe(0)
  })

  test.each(['probe', 'snapshot'])(
    'settledIndex (the last entry that the cache no longer needs) ignores a peer in state %s that is behind the cache',
    (mode) => {
      expect(settledIndex(withPeers('leader', mode, [8, 5]), 9, 7)).toBe(8)
    },
  )
})
