import { describe, expect, test, vi } from 'vitest'
import type { CoreState } from '../../../../src/core/state.js'
import { newProgress } from '../../../../src/core/progress.js'
import { settle } from '../../../support/test-cluster.js'
import { entry, leader, range, SENT_BYTES } from './outbound-leader.js'

describe('Outbound', () => {
  test("the leader builds an AppendEntries message from cached log entries and sends the message to the follower's address", async () => {
    const { outbound, sent } = await leader()
    outbound.send([{ to: 'b', message: range(3, 4) }])
    expect(sent).toMatchObject([
      {
        to: { id: 'b', address: 'b:1' },
        message: { type: 'appendEntries', prevLogIndex: 2, entries: [{ index: 3 }, { index: 4 }] },
      },
    ])
    outbound.send([{ to: 'stranger', message: { type: 'requestVoteResponse', term: 5, voteGranted: false } }])
    expect(sent.at(-1)?.to).toEqual({ id: 'stranger' })
  })

  test("the leader's send loop stops checking a follower's replication progress once that follower is removed", async () => {
    const { outbound, state } = await leader()
    outbound.send([{ to: 'b', message: range(3, 4) }])
    state.progress.delete('b')
    outbound.pump()
    const looks = vi.spyOn(state.progress, 'get')
    outbound.pump()
    expect(looks).not.toHaveBeenCalled()
  })

  // Parity: E AppendPagination
  // Hazard: H34
  test('the leader splits a run of entries into AppendEntries messages by size and entry count, each with its own prevLogIndex and prevLogTerm', async () => {
    const byBytes = await leader({ appendBytes: 30 })
    byBytes.outbound.send([{ to: 'b', message: range(1, 8) }])
    expect(byBytes.spans()).toEqual([
      [0, 1, 3],
      [3, 4, 6],
      [6, 7, 8],
    ])
    expect(byBytes.appends().map(({ prevLogTerm }) => prevLogTerm)).toEqual([0, 5, 5])
    const byCount = await leader({ appendEntries: 5 })
    byCount.outbound.send([{ to: 'b', message: range(1, 8) }])
    expect(byCount.spans()).toEqual([
      [0, 1, 5],
      [5, 6, 8],
    ])
    const byFrame = await leader({}, 1, 96 + 2 * 42)
    byFrame.outbound.send([{ to: 'b', message: range(1, 4) }])
    expect(byFrame.spans()).toEqual([
      [0, 1, 2],
      [2, 3, 4],
    ])
  })

  test('the leader sends an entry larger than the per-message limit (appendBytes) in a message of its own', async () => {
    const { outbound, spans } = await leader({ appendBytes: 5 })
    outbound.send([{ to: 'b', message: range(1, 2) }])
    expect(spans()).toEqual([
      [0, 1, 1],
      [1, 2, 2],
    ])
  })

  // Parity: E ProgressFlowControl
  test("the leader holds back entries that exceed a follower's in-flight limit (inflightBytes), and sends them all as acknowledgements arrive", async () => {
    const { outbound, spans, acknowledge, dropped } = await leader({ appendBytes: 20, inflightBytes: 4 * SENT_BYTES })
    outbound.send([{ to: 'b', message: range(1, 12) }])
    expect(spans()).toEqual([
      [0, 1, 2],
      [2, 3, 4],
    ])
    acknowledge(1)
    expect(spans().length).toBe(2)
    acknowledge(2)
    expect(spans().at(-1)).toEqual([4, 5, 6])
    acknowledge(6)
    expect(spans().slice(3)).toEqual([
      [6, 7, 8],
      [8, 9, 10],
    ])
    acknowledge(10)
    expect(spans().at(-1)).toEqual([10, 11, 12])
    expect(dropped).toEqual([])
  })

  test("when a follower's in-flight limit is reached, the leader's empty AppendEntries probe uses the last entry actually sent as prevLogIndex (H29)", async () => {
    const { outbound, appends } = await leader({ appendBytes: 20, inflightBytes: 20 })
    outbound.send([{ to: 'b', message: range(1, 12) }])
    outbound.send([{ to: 'b', message: range(13, 12) }])
    expect(appends().at(-1)).toMatchObject({ prevLogIndex: 2, prevLogTerm: 5, entries: [] })
  })

  test('a leader that has just stepped down sends no empty append past entries held back by flow control (H128)', async () => {
    const { outbound, state, spans } = await leader({ appendBytes: 20, inflightBytes: 20 })
    state.progress.get('b')!.state = 'replicate'
    outbound.send([{ to: 'b', message: range(1, 12) }])
    state.role = 'follower'
    outbound.send([{ to: 'b', message: range(13, 12) }])
    expect(spans()).toEqual([[0, 1, 2]])
  })

  test('the leader discards entries held back by flow control when replication to the follower restarts from a lower index', async () => {
    const { outbound, spans, acknowledge } = await leader({ appendBytes: 20, inflightBytes: 20 })
    outbound.send([{ to: 'b', message: range(1, 12) }])
    outbound.send([{ to: 'b', message: range(1, 12) }])
    acknowledge(2)
    expect(spans()).toEqual([
      [0, 1, 2],
      [0, undefined, undefined],
    ])
  })

  // Parity: R raw_node_with_async_entries
  test('the leader reads uncached entries from the log store and sends them to a follower in log order, ahead of the later cached entries', async () => {
    const { outbound, spans } = await leader({}, 11)
    outbound.send([
      { to: 'b', message: range(6, 14) },
      { to: 'b', message: range(15, 16) },
    ])
    expect(spans()).toEqual([])
    await settle()
    expect(spans()).toEqual([
      [5, 6, 14],
      [14, 15, 16],
    ])
  })

  test('the leader probes a follower with entries read from disk even while earlier messages to that follower are unacknowledged', async () => {
    const { outbound, state, spans } = await leader({ appendBytes: 20 }, 20)
    const progress = state.progress.get('b')!
    progress.state = 'replicate'
    outbound.send([{ to: 'b', message: range(1, 2) }])
    await settle()
    // The peer reports that it has entries 1 and 2, but not that they are durable, so the core resumes after them.
    progress.state = 'probe'
    for (let heartbeat = 1; heartbeat <= 3; heartbeat++) {
      outbound.send([{ to: 'b', message: range(3, 4) }])
      await settle()
      const repeats = Array.from({ length: heartbeat - 1 }, () => [2, undefined, undefined])
      expect(spans()).toEqual([[0, 1, 2], [2, 3, 4], ...repeats])
    }
  })

  test('the leader probes a follower even when the in-flight limit (inflightBytes) is used up, but sends at most that many bytes per probe', async () => {
    const { outbound, state, spans } = await leader({ inflightBytes: 4 * SENT_BYTES, appendBytes: 20 })
    state.progress.get('b')!.state = 'replicate'
    outbound.send([{ to: 'b', message: range(1, 8) }])
    expect(spans().at(-1)).toEqual([2, 3, 4])
    // The peer reports that it has entry 4, but not that it is durable. The core resumes after it and sends no other
    // probe.
    state.progress.get('b')!.state = 'probe'
    for (let probe = 0; probe < 2; probe++) outbound.send([{ to: 'b', message: range(5, 12) }])
    expect(spans().slice(2)).toEqual([
      [4, 5, 6],
      [6, 7, 8],
      [4, undefined, undefined],
    ])
  })

  // Parity: H Heartbeat_FastPath
  test("a message without log entries, such as RequestVote, is sent immediately instead of waiting for an earlier message's disk read", async () => {
    const { outbound, sent } = await leader({}, 11)
    outbound.send([
      { to: 'b', message: range(1, 4) },
      {
        to: 'b',
        message: { type: 'requestVote', term: 5, lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer: false },
      },
    ])
    expect(sent.map(({ message }) => message.type)).toEqual(['requestVote'])
  })

  test('the leader still sends the entries from a slow disk read if the same entries are requested for the follower again during the read', async () => {
    const { outbound, state, store, spans, dropped, acknowledge } = await leader({}, 11)
    const read = store.read.bind(store)
    const waiting: (() => void)[] = []
    store.read = (first, last, maxBytes) =>
      new Promise((resolve) => waiting.push(() => resolve(read(first, last, maxBytes))))
    state.progress.get('b')!.state = 'probe'
    for (const last of [6, 4]) {
      outbound.send([{ to: 'b', message: range(1, last) }])
      await settle()
      outbound.send([{ to: 'b', message: range(1, last) }])
      waiting.shift()!()
      for (let turn = 0; turn < 5; turn++) await settle()
      expect(spans().at(-1)).toEqual([0, 1, last])
      // Start the next round with nothing in flight.
      acknowledge(last)
      acknowledge(0)
    }
    expect(waiting).toEqual([])
    // An empty probe replaces the range that is being read.
    outbound.send([{ to: 'b', message: range(1, 4) }])
    await settle()
    outbound.send([{ to: 'b', message: range(1, 0) }])
    waiting.shift()!()
    for (let turn = 0; turn < 5; turn++) await settle()
    expect(spans().at(-1)).toEqual([0, undefined, undefined])
    expect(dropped).toEqual([])
  })

  // Parity: R raw_node_with_async_entries_to_removed_node; R raw_node_with_async_entries_on_follower
  // Parity: R raw_node_async_entries_with_leader_change
  test('the leader does not send entries that it was reading from disk if its role or term changed, or the follower was removed, during the read (H98, H128)', async () => {
    for (const change of [
      (state: CoreState) => void (state.role = 'follower'),
      (state: CoreState) => void (state.currentTerm = 6),
      (state: CoreState) => void state.progress.set('b', newProgress(20, 7)),
      (state: CoreState) => void state.progress.delete('b'),
    ]) {
      const { outbound, state, sent, dropped } = await leader({}, 11)
      outbound.send([{ to: 'b', message: range(1, 4) }])
      change(state)
      await settle()
      expect([sent, dropped]).toEqual([[], []])
    }
  })

  test('the message sender notifies the Raft core when entries to be sent to a follower are no longer in the log store', async () => {
    const { outbound, dropped, sent, store } = await leader({}, 11)
    store.read = async () => []
    outbound.send([
      { to: 'b', message: range(1, 4) },
      { to: 'b', message: range(5, 6) },
    ])
    await settle()
    expect([sent, dropped]).toEqual([[], [['b', 1]]])
  })

  // Parity: O t1795 storage error stops replication
  test('the node fails when a log read throws or returns the wrong entries', async () => {
    const failing = await leader({}, 11)
    failing.store.readFailure = new Error('EIO')
    failing.outbound.send([{ to: 'b', message: range(1, 4) }])
    await settle()
    expect(failing.failures).toMatchObject([{ code: 'RAFT_STORAGE', cause: { message: 'EIO' } }])
    const lying = await leader({}, 11)
    lying.store.read = async () => [entry(2, 5, 1)]
    lying.outbound.send([{ to: 'b', message: range(1, 4) }])
    await settle()
    expect(lying.failures).toMatchObject([{ code: 'RAFT_CORRUPTION' }])
  })

  test('the leader runs only one disk read at a time for replication, even when several followers need entries from disk', async () => {
    const { outbound, store, state } = await leader({}, 11)
    state.progress.set('c', newProgress(20, 0))
    let running = 0
    const { read } = store
    store.read = async (...args) => {
      running += 1
      expect(running).toBe(1)
      await settle()
      running -= 1
      return read.apply(store, args)
    }
    outbound.send([
      { to: 'b', message: range(1, 4) },
      { to: 'c', message: range(1, 4) },
    ])
    for (let turn = 0; turn < 5; turn++) await settle()
    expect(store.log.filter((line) => line.startsWith('read')).length).toBe(2)
  })

  test("an exception thrown by the transport's send() does not propagate to the code that sends Raft messages", async () => {
    const { outbound, sent } = await leader()
    sent.push = () => {
      throw new Error('against the contract')
    }
    outbound.send([{ to: 'b', message: range(1, 2) }])
  })
})
