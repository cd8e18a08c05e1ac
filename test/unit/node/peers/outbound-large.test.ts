// Large entries are never sent speculatively, and are resent only when known to be lost, because the link may be slow
// (H93).
import { describe, expect, test } from 'vitest'
import { CHEAP_BYTES } from '../../../../src/node/peers/lane.js'
import { entry, leader, range } from './outbound-leader.js'

const QUESTION = [20, undefined, undefined]

/** Builds a leader whose entries 21 to 23 have `sizeBytes` each and are sent one per message. */
async function leaderWith(sizeBytes: number, inflightBytes = 1e6) {
  const made = await leader({ appendEntries: 1, inflightBytes })
  made.cache.append([21, 22, 23].map((index) => entry(index, 5, sizeBytes)))
  const send = (state: 'probe' | 'replicate', first: number, last: number) => {
    made.state.progress.get('b')!.state = state
    made.sent.length = 0
    made.outbound.send([{ to: 'b', message: range(first, last) }])
    return made.spans()
  }
  return { ...made, send }
}

describe('Outbound', () => {
  test.each([
    [CHEAP_BYTES - 1, [20, 21, 21]],
    [CHEAP_BYTES, [20, 21, 21]],
    [CHEAP_BYTES + 1, QUESTION],
  ])(
    "the leader's AppendEntries probe to a follower includes an entry only if the entry is small, at most CHEAP_BYTES (entry of %d bytes)",
    async (sizeBytes, sent) => {
      const { send } = await leaderWith(sizeBytes)
      expect(send('probe', 21, 21)).toEqual([sent])
    },
  )

  test('the leader resends large entries only after the follower has answered a later probe without acknowledging those entries', async () => {
    const { send } = await leaderWith(CHEAP_BYTES)
    send('replicate', 21, 22)
    expect(send('probe', 21, 22)).toEqual([QUESTION])
    expect(send('replicate', 21, 22)).toEqual([
      [20, 21, 21],
      [21, 22, 22],
    ])
  })

  test.each([23, 20])(
    'the leader does not resend large in-flight entries when the follower acknowledges the first entry after being probed (probe up to index %d)',
    async (last) => {
      const { send, acknowledge } = await leaderWith(2 * CHEAP_BYTES)
      send('replicate', 21, 22)
      send('probe', 21, last)
      acknowledge(21)
      expect(send('replicate', 22, 23)).toEqual([[22, 23, 23]])
    },
  )

  test.each([
    ['no entry follows them', 22, 1e6],
    ['they fill the send window', 23, 2 * CHEAP_BYTES],
  ])(
    'after a rewind, the leader probes behind the entries that it does not resend if %s',
    async (_, last, windowBytes) => {
      const { send } = await leaderWith(CHEAP_BYTES, windowBytes)
      send('replicate', 21, 22)
      expect(send('replicate', 21, last)).toEqual([[22, undefined, undefined]])
    },
  )
})
