import * as fc from 'fast-check'
import type { LogEntry } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import type { Envelope } from '../../../../src/core/messages.js'
import type { Append } from '../../../../src/core/output.js'
import { LogWriter } from '../../../../src/node/log/log-writer.js'
import { settle, TestLogStore } from '../../../support/test-cluster.js'
import { StorageWatch } from '../../../../src/node/log/storage-watch.js'
import type { InboxItem } from '../../../../src/node/runtime/runtime.js'
import { FakeRuntime } from '../../../support/fake-runtime.js'

type Persisted = Extract<InboxItem, { type: 'persisted' }>

const run = (first: number, last: number, term = 1): LogEntry[] =>
  Array.from({ length: last - first + 1 }, (_, at) => {
    return { index: first + at, term, type: 'command', timestamp: 0, data: new Uint8Array(0) }
  })
const answer = (to: string): Envelope => ({ to, message: { type: 'requestVoteResponse', term: 1, voteGranted: true } })
const output = (parts: { append?: Append; vote?: string; answers?: string[] }) => ({
  append: parts.append,
  hardState: parts.vote === undefined ? undefined : { currentTerm: 1, votedFor: parts.vote },
  messagesAfterPersist: (parts.answers ?? []).map(answer),
})

async function makeWriter(answersWait?: ConstructorParameters<typeof LogWriter>[2]) {
  const store = new TestLogStore()
  await store.open()
  store.isHeld = true
  const released: string[] = []
  const durable: Omit<Persisted, 'type'>[] = []
  const runtime = new FakeRuntime({ logStore: store })
  runtime.sendAll = (envelopes) => released.push(...envelopes.map(({ to }) => to))
  runtime.push = (item) => {
    const { type, ...write } = item as Persisted
    if (type === 'persisted') durable.push(write)
  }
  const writer = new LogWriter(runtime, new StorageWatch(runtime), answersWait)
  return { store, runtime, writer, released, durable, failures: runtime.failures }
}

describe('LogWriter', () => {
  test('LogWriter keeps one write in flight and batches later outputs into the next write', async () => {
    const { store, writer, durable } = await makeWriter()
    writer.write(output({ append: { entries: run(1, 1), epoch: 0 } }))
    writer.write(output({ append: { entries: run(2, 3), epoch: 0 } }))
    writer.write(output({ vote: 'b' }))
    writer.write(output({ append: { entries: run(4, 4), epoch: 0 } }))
    await settle()
    expect(store.writes.length).toBe(1)
    store.release()
    await settle()
    expect(store.writes.length).toBe(2)
    expect(store.writes[1]?.entries?.map(({ index }) => index)).toEqual([2, 3, 4])
    store.release()
    await settle()
    expect(durable).toEqual([
      { hardState: null, index: 1, epoch: 0 },
      { hardState: { currentTerm: 1, votedFor: 'b' }, index: 4, epoch: 0 },
    ])
  })

  test('LogWriter splits writes into ordered batches at 1 MiB, and sends each response once its batch is durable (H16)', async () => {
    const { store, writer, durable, released } = await makeWriter()
    const large = (first: number, last: number) => {
      return run(first, last).map((entry) => ({ ...entry, data: new Uint8Array(300 * 1024) }))
    }
    writer.write(output({ vote: 'b' }))
    for (let first = 1; first < 9; first += 2) {
      writer.write(output({ append: { entries: large(first, first + 1), epoch: 0 }, answers: [`${first + 1}`] }))
    }
    writer.write(output({ append: { entries: run(5, 5, 2), epoch: 1 }, vote: 'c', answers: ['c'] }))
    const seen: string[] = []
    for (let write = 1; write <= 4; write++) {
      await settle()
      expect(store.writes.length).toBe(Math.min(write, 4))
      store.release()
      await settle()
      seen.push(released.splice(0).join())
    }
    expect(store.writes.map(({ entries = [] }) => entries.map(({ index }) => index))).toEqual([
      [],
      [1, 2, 3, 4],
      [5, 6, 7, 8],
      [5],
    ])
    expect(seen).toEqual(['', '2,4', '6,8', 'c'])
    expect(durable.map(({ index, hardState }) => [index, hardState?.votedFor])).toEqual([
      [0, 'b'],
      [4, undefined],
      [8, undefined],
      [5, 'c'],
    ])
  })

  test('LogWriter splits thousands of tiny entries across several disk writes, because each entry has a fixed overhead in the log store', async () => {
    const { store, writer } = await makeWriter()
    writer.write(output({ vote: 'b' }))
    for (let first = 1; first < 10_000; first += 100) {
      writer.write(output({ append: { entries: run(first, first + 99), epoch: 0 } }))
    }
    store.isHeld = false
    store.release()
    await settle()
    expect(store.writes.map(({ entries = [] }) => entries.length)).toEqual([0, 4_096, 4_096, 1_808])
  })

  test('LogWriter splits one large append, writes its term first, and responds only after the last part', async () => {
    const { store, writer, durable, released } = await makeWriter()
    const entries = run(1, 5).map((entry) => ({ ...entry, data: new Uint8Array(600 * 1024) }))
    writer.write(output({ append: { entries, epoch: 3 }, vote: 'b', answers: ['b'] }))
    for (const answers of [[], [], ['b']]) {
      await settle()
      store.release()
      await settle()
      expect(released).toEqual(answers)
    }
    expect(durable).toEqual([
      { hardState: { currentTerm: 1, votedFor: 'b' }, index: 2, epoch: 3 },
      { hardState: null, index: 4, epoch: 3 },
      { hardState: null, index: 5, epoch: 3 },
    ])
  })

  test('LogWriter.reset runs after the write in flight and drops the entries queued before it', async () => {
    const { store, writer, durable } = await makeWriter()
    writer.write(output({ append: { entries: run(1, 1), epoch: 0 } }))
    writer.write(output({ append: { entries: run(2, 3), epoch: 0 }, vote: 'b' }))
    let isReset = false
    const reset = writer.reset({ index: 9, term: 1 }).then(() => void (isReset = true))
    store.release()
    await settle()
    expect(store.writes[1]).toEqual({ resetTo: { index: 9, term: 1 }, hardState: { currentTerm: 1, votedFor: 'b' } })
    expect(isReset).toBe(false)
    store.release()
    await reset
    expect(durable.at(-1)).toMatchObject({ index: 0, hardState: { votedFor: 'b' } })
  })

  test("when the disk write for a log reset fails, LogWriter reports the failure without rejecting the reset's promise, and skips later resets", async () => {
    const { store, writer, failures } = await makeWriter()
    store.failure = new Error('no disk')
    const reset = writer.reset({ index: 9, term: 1 })
    store.release()
    await reset
    expect(failures).toHaveLength(1)
    await writer.reset({ index: 10, term: 1 })
    expect(store.writes).toHaveLength(1)
  })

  test('LogWriter releases responses only when their write is durable', async () => {
    const { store, writer, released } = await makeWriter()
    writer.write(output({ vote: 'b', answers: ['b'] }))
    await settle()
    expect(released).toEqual([])
    store.release()
    await settle()
    expect(released).toEqual(['b'])
  })

  test('LogWriter delays a response that needs no disk write of its own until all earlier writes are durable (H111)', async () => {
    const { store, writer, released } = await makeWriter()
    writer.write(output({ vote: 'b' }))
    writer.write(output({ answers: ['repeated grant'] }))
    writer.write(output({ append: { entries: run(1, 1), epoch: 0 }, answers: ['second write'] }))
    writer.write(output({ answers: ['behind both'] }))
    await settle()
    expect(released).toEqual([])
    store.release()
    await settle()
    expect(released).toEqual(['repeated grant'])
    store.release()
    await settle()
    expect(released).toEqual(['repeated grant', 'second write', 'behind both'])
    writer.write(output({ answers: ['nothing under way'] }))
    expect(released.at(-1)).toBe('nothing under way')
  })

  test('LogWriter sends a response before earlier writes are durable when a test replaces the safety rule that normally delays the response', async () => {
    const { writer, released } = await makeWriter(({ writes }) => writes)
    writer.write(output({ vote: 'b' }))
    writer.write(output({ answers: ['too early'] }))
    expect(released).toEqual(['too early'])
  })

  test('LogWriter writes nothing and releases no responses after a failed write (H78)', async () => {
    const { store, writer, released, durable, failures } = await makeWriter()
    store.failure = new Error('EIO')
    writer.write(output({ vote: 'b', answers: ['b'] }))
    writer.write(output({ append: { entries: run(1, 1), epoch: 0 }, answers: ['c'] }))
    store.release()
    await settle()
    writer.write(output({ vote: 'c', answers: ['d'] }))
    await settle()
    expect(failures).toMatchObject([{ code: 'RAFT_STORAGE', cause: { message: 'EIO' } }])
    expect([store.writes.length, released, durable]).toEqual([1, [], []])
  })

  test('LogWriter.idle resolves as soon as a write has failed, and on every later call', async () => {
    const { store, writer, failures } = await makeWriter()
    store.failure = new Error('EIO')
    writer.write(output({ vote: 'b' }))
    writer.write(output({ vote: 'c' }))
    const idle = writer.idle()
    store.release()
    await idle
    await writer.idle()
    expect([store.writes.length, failures.length]).toEqual([1, 1])
  })

  test('LogWriter announces a completed disk write before starting the next, so entries appended in reaction are batched into a single write', async () => {
    const { store, runtime, writer } = await makeWriter()
    runtime.push = (item) => {
      if (item.type !== 'persisted' || item.index !== 1) return
      writer.write(output({ append: { entries: run(2, 2), epoch: 0 } }))
      writer.write(output({ append: { entries: run(3, 3), epoch: 0 } }))
    }
    writer.write(output({ append: { entries: run(1, 1), epoch: 0 } }))
    store.release()
    await settle()
    store.release()
    await writer.idle()
    expect(store.writes.map(({ entries }) => entries?.length)).toEqual([1, 2])
    expect(store.entries.map(({ index }) => index)).toEqual([1, 2, 3])
  })

  test('after close(), LogWriter finishes the disk write in progress but does not send the responses that were waiting for that write', async () => {
    const { store, writer, released, durable } = await makeWriter()
    writer.write(output({ vote: 'b', answers: ['b'] }))
    writer.close()
    store.release()
    await writer.idle()
    expect([released, durable]).toEqual([[], []])
    expect(store.hardState.votedFor).toBe('b')
  })

  test('the store ends up with the result of applying all appends in order, however LogWriter batches them (H22, H26)', async () => {
    const step = fc.record({ back: fc.nat(5), count: fc.integer({ min: 1, max: 4 }), release: fc.boolean() })
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 25 }), async (steps) => {
        const { store, writer, durable } = await makeWriter()
        let log: LogEntry[] = []
        let epoch = 0
        for (const [at, { back, count, release }] of steps.entries()) {
          const first = Math.max(1, log.length + 1 - back)
          if (first <= log.length) epoch += 1
          const entries = run(first, first + count - 1, at + 1)
          log = [...log.slice(0, first - 1), ...entries]
          writer.write(output({ append: { entries, epoch } }))
          if (release) store.release()
          await settle()
        }
        for (let at = 0; at <= steps.length; at++) {
          store.release()
          await settle()
        }
        expect(store.entries).toEqual(log)
        if (steps.length > 0) expect(durable.at(-1)).toEqual({ hardState: null, index: log.length, epoch })
      }),
      { numRuns: 60 },
    )
  })
})
