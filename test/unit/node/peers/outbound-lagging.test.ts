import { describe, expect, test } from 'vitest'
import { settle } from '../../../support/test-cluster.js'
import { entry, leader, range } from './outbound-leader.js'

describe('Outbound with a lagging peer', () => {
  test('the leader merges consecutive entries queued for a lagging follower into one disk read, up to the maximum number of entries per message', async () => {
    const { outbound, state, spans, acknowledge } = await leader({ appendEntries: 6 }, 20)
    state.progress.get('b')!.state = 'replicate'
    // A busy leader adds one range per turn while the peer is lagging. Only the last entry is cached.
    for (let index = 1; index <= 20; index++) outbound.send([{ to: 'b', message: range(index, index) }])
    for (const acknowledged of [1, 7, 13, 19]) {
      await settle()
      acknowledge(acknowledged)
    }
    expect(spans()).toEqual([
      [0, 1, 1],
      [1, 2, 7],
      [7, 8, 13],
      [13, 14, 19],
      [19, 20, 20],
    ])
  })

  test.each([
    ['twice what the log has grown since the last read', 1_000, 8],
    ['no more than its byte window', 70, 7],
  ])('a lagging follower is sent %s, in messages of the usual size', async (_, inflightBytes, last) => {
    const limits = { appendEntries: 2, appendBytes: 20, inflightBytes }
    const { outbound, state, cache, store, spans } = await leader(limits, 20)
    state.progress.get('b')!.state = 'replicate'
    // Only two reads finish.
    const read = store.read.bind(store)
    store.read = (...args) => (store.log.length < 2 ? read(...args) : new Promise(() => {}))
    for (let first = 1; first < 19; first += 2) outbound.send([{ to: 'b', message: range(first, first + 1) }])
    cache.append([21, 22, 23].map((index) => entry(index, 5, 10)))
    state.log.lastIndex = 23
    await settle()
    expect(spans()).toEqual([
      [0, 1, 2],
      [2, 3, 4],
      [4, 5, 6],
      [6, 7, last],
    ])
  })

  test("when entries for a lagging follower are partly on disk and partly cached, the leader's disk read extends into the cached part so the follower catches up", async () => {
    const { outbound, state, spans, acknowledge } = await leader({}, 11)
    state.progress.get('b')!.state = 'replicate'
    for (const first of [1, 5, 9, 13]) outbound.send([{ to: 'b', message: range(first, first + 3) }])
    await settle()
    acknowledge(4)
    for (let turn = 0; turn < 5; turn++) await settle()
    expect(spans()).toEqual([
      [0, 1, 4],
      [4, 5, 12],
      [12, 13, 16],
    ])
  })

  test('the leader discards the entries queued for a lagging follower when replication to that follower restarts from an index within the queue', async () => {
    const { outbound, state, spans, acknowledge } = await leader({ inflightBytes: 10 }, 20)
    state.progress.get('b')!.state = 'replicate'
    for (let index = 1; index <= 6; index++) outbound.send([{ to: 'b', message: range(index, index) }])
    await settle()
    acknowledge(1)
    outbound.send([{ to: 'b', message: range(4, 6) }])
    for (let turn = 0; turn < 5; turn++) await settle()
    expect(spans()).toEqual([
      [0, 1, 1],
      [3, 4, 6],
    ])
  })

  test('the leader does not merge two batches of entries for a follower if an empty AppendEntries probe is queued between the batches', async () => {
    const { outbound, state, spans, acknowledge } = await leader({}, 20)
    state.progress.get('b')!.state = 'replicate'
    for (const [first, last] of [
      [1, 2],
      [3, 4],
      [5, 4],
      [5, 6],
    ] as const) {
      outbound.send([{ to: 'b', message: range(first, last) }])
    }
    for (const acknowledged of [2, 4, 6]) {
      await settle()
      acknowledge(acknowledged)
    }
    expect(spans()).toEqual([
      [0, 1, 2],
      [2, 3, 4],
      [4, undefined, undefined],
      [4, 5, 6],
    ])
  })
})
