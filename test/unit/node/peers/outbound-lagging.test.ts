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

  test('a lagging follower is sent no more than its byte window, in messages of the usual size', async () => {
    const limits = { appendEntries: 2, appendBytes: 2_000, inflightBytes: 7_100 }
    const { outbound, state, store, spans } = await leader(limits, 20)
    store.entries = store.entries.map(({ index }) => entry(index, 5, 1_000))
    state.progress.get('b')!.state = 'replicate'
    for (let first = 1; first < 19; first += 2) outbound.send([{ to: 'b', message: range(first, first + 1) }])
    state.log.lastIndex = 23
    for (let turn = 0; turn < 5; turn++) await settle()
    expect(spans()).toEqual([
      [0, 1, 2],
      [2, 3, 4],
      [4, 5, 6],
      [6, 7, 7],
    ])
  })

  test.each([
    { rule: 'one read of 512 entries at a time on a LAN', roundTripMs: 2, growth: 1, count: 512 },
    { rule: 'twice as many entries as the log grew', roundTripMs: 2, growth: 1_000, count: 2_000 },
    { rule: 'more entries at a time over a long round trip', roundTripMs: 60, growth: 1, count: 2_560 },
    { rule: 'the whole backlog if no writes arrive', roundTripMs: 2, growth: 0, count: 4_000 },
  ])('new writes take precedence over a lagging follower, which gets $rule', async ({ roundTripMs, growth, count }) => {
    const { outbound, state, store, cache, clock, appends, acknowledge } = await leader({}, 21)
    cache.append([entry(10_000, 5, 1)])
    store.entries = Array.from({ length: 5_000 }, (_, at) => entry(at + 1, 5, 1))
    state.log.lastIndex = state.persistedIndex = 10_000
    state.progress.get('b')!.state = 'replicate'
    const sentCount = () => appends().reduce((sum, { entries }) => sum + entries.length, 0)
    outbound.send([{ to: 'b', message: range(1, 1_000) }])
    await settle()
    clock.nowMs += roundTripMs
    acknowledge(1_000)

    const read = store.read.bind(store)
    store.read = (...args) => {
      state.log.lastIndex += growth
      return read(...args)
    }
    state.log.lastIndex += growth
    outbound.send([{ to: 'b', message: range(1_001, 5_000) }])
    for (let turn = 0; turn < 10; turn++) await settle()
    expect(sentCount() - 1_000).toBe(count)
  })

  test('a busy leader that finishes one read per round trip sends 5,000 small entries in ten round trips', async () => {
    const { outbound, state, store, cache, clock, appends, acknowledge } = await leader({}, 21)
    cache.append([entry(10_000, 5, 1)])
    store.entries = Array.from({ length: 5_000 }, (_, at) => entry(at + 1, 5, 100))
    state.log.lastIndex = state.persistedIndex = 10_000
    state.progress.get('b')!.state = 'replicate'
    const read = store.read.bind(store)
    let finishRead = () => {}
    store.read = (...args) => new Promise((resolve) => (finishRead = () => resolve(read(...args))))
    outbound.send([{ to: 'b', message: range(1, 5_000) }])
    for (let turn = 0; turn < 10; turn++) {
      await settle()
      finishRead()
      await settle()
      clock.nowMs += 2
      acknowledge(appends().at(-1)!.entries.at(-1)!.index)
    }
    expect(state.progress.get('b')!.matchIndex).toBe(5_000)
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
