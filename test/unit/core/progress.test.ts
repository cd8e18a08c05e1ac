// A leader's replication progress for a peer: its initial values, and whether an acknowledgement advances it.
import { describe, expect, it } from 'vitest'
import { acknowledge, newProgress, sentRange } from '../../../src/core/progress.js'

describe('Progress', () => {
  it("newProgress starts with nextIndex after the leader's last entry and matchIndex 0 (figure 2)", () => {
    const { nextIndex, matchIndex, peerSentMs, peerBoot, contactAt } = newProgress(7, 3)
    expect({ nextIndex, matchIndex, peerSentMs, peerBoot, contactAt }).toEqual({
      nextIndex: 8,
      matchIndex: 0,
      peerSentMs: -1,
      peerBoot: 0,
      contactAt: null,
    })
  })

  it("recording a follower's acknowledgement reports progress only if the follower's matchIndex increases", () => {
    const progress = newProgress(7, 0)
    expect([5, 5, 4, 6].map((index) => acknowledge(progress, index))).toEqual([true, false, false, true])
    expect(progress.matchIndex).toBe(6)
  })

  it("recording entries as sent to a follower fails an assertion if they end before that follower's nextIndex", () => {
    const progress = newProgress(7, 0)
    acknowledge(progress, 7)
    expect(() => sentRange(progress, 7, false)).toThrow('range up to 7 begins at 8')
  })
})
