// `combine` builds one state machine from several: the overall contract, what each part receives, and what happens when
// a part fails.
import * as fc from 'fast-check'
import { describe, expect, it, test } from 'vitest'
import { combine, type SnapshotMeta, type StateMachine } from '../../../src/index.js'
import { testStateMachine } from '../../../src/testing/index.js'
import { SEED } from '../../support/seed.js'
import { Blob, Total, type WordCommand, Words } from './samples.js'
import { bySize } from '../../support/test-size.js'

const BLOCK_BYTES = 65_536

const meta: SnapshotMeta = {
  lastIncludedIndex: 9,
  lastIncludedTerm: 2,
  lastIncludedTimestamp: 1_000,
  configuration: { members: [], votersOutgoing: [] },
  configurationIndex: 1,
}
const context = { index: 1, term: 1, timestamp: 1_000 }
const signal = new AbortController().signal

async function snapshotOf(machine: StateMachine<never, unknown>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  for await (const chunk of await machine.snapshot({ index: 1, term: 1, signal })) chunks.push(chunk)
  return new Uint8Array(Buffer.concat(chunks))
}

async function* streamOf(...chunks: Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks
}

describe('a combined state machine', () => {
  const command = fc.oneof(
    fc.record({ part: fc.constant('total' as const), command: fc.record({ add: fc.integer() }) }),
    fc.record({
      part: fc.constant('words' as const),
      command: fc.record<WordCommand>({
        type: fc.constantFrom('add', 'remove'),
        word: fc.string({ minLength: 1, maxLength: 3, unit: fc.constantFrom('a', 'b', 'c') }),
      }),
    }),
    fc.record({ part: fc.constant('blob' as const), command: fc.uint8Array({ maxLength: 20 }) }),
  )
  const make = () => combine({ total: new Total(), words: new Words(), blob: new Blob() })
  void testStateMachine(make, { command, seed: SEED, numRuns: bySize({ quick: 10, full: 50 }) }, test)

  it('a state machine built with combine() routes each command to the named sub-state-machine and returns the result', async () => {
    const { parts, apply } = make()
    expect(apply({ part: 'total', command: { add: 2 } }, context)).toBe(2)
    expect(await apply({ part: 'words', command: { type: 'add', word: 'x' } }, context)).toBe(false)
    expect(apply({ part: 'blob', command: Uint8Array.of(1, 2, 3) }, context)).toBe(3)
    expect([parts.total.value, parts.words.words, parts.blob.bytes]).toEqual([2, ['x'], Uint8Array.of(1, 2, 3)])
  })

  it('with combine(), an error thrown by apply names the sub-state-machine that failed', async () => {
    const fail = () => {
      throw new Error('out of stock')
    }
    const bad = new Total()
    const worse = new Words()
    Object.assign(bad, { apply: fail })
    Object.assign(worse, { apply: async () => fail() })
    const { apply } = combine({ bad, worse })
    expect(() => apply({ part: 'bad', command: { add: 1 } }, context)).toThrow("part 'bad': out of stock")
    await expect(apply({ part: 'worse', command: { type: 'add', word: '' } }, context)).rejects.toThrow(
      "part 'worse': out of stock",
    )
  })

  it('with combine(), snapshot bytes do not depend on the chunk sizes that a sub-state-machine yields, and its data is streamed, not buffered whole', async () => {
    const bytes = Uint8Array.from({ length: 2 * BLOCK_BYTES + 5 }, (_, at) => at % 251)
    const cut = (size: number) => {
      let pulled = 0
      const blob = Object.assign(new Blob(), {
        async *snapshot() {
          for (let at = 0; at < bytes.length; at += size) {
            pulled += 1
            yield bytes.subarray(at, at + size)
          }
        },
      })
      return { machine: combine({ blob, total: new Total() }), pulled: () => pulled }
    }
    const whole = await snapshotOf(cut(bytes.length).machine)
    for (const size of [1_000, BLOCK_BYTES, BLOCK_BYTES + 1]) {
      expect(Buffer.compare(await snapshotOf(cut(size).machine), whole)).toBe(0)
    }

    const { machine, pulled } = cut(1_000)
    const chunks = (await machine.snapshot({ index: 1, term: 1, signal }))[Symbol.asyncIterator]()
    // The table, then the first block.
    for (let count = 0; count < 2; count++) expect((await chunks.next()).value?.length).toBeLessThan(BLOCK_BYTES + 20)
    expect(pulled()).toBe(Math.ceil(BLOCK_BYTES / 1_000))
    await chunks.return?.()

    const restored = combine({ blob: new Blob(), total: new Total() })
    await restored.restore(streamOf(whole), meta)
    expect(Buffer.compare(restored.parts.blob.bytes, bytes)).toBe(0)
  })

  it('with combine(), abandoning a snapshot midway closes the snapshot iterator of every sub-state-machine', async () => {
    const ended: string[] = []
    const leaving = (name: string) =>
      Object.assign(new Total(), {
        async *snapshot() {
          try {
            yield Uint8Array.of(1)
          } finally {
            ended.push(name)
          }
        },
      })
    const machine = combine({ a: leaving('a'), b: leaving('b') })
    const chunks = (await machine.snapshot({ index: 1, term: 1, signal }))[Symbol.asyncIterator]()
    await chunks.next()
    await chunks.return?.()
    expect(ended).toEqual(['a', 'b'])
  })

  it('with combine(), the state digest lists the name and digest of each sub-state-machine that has applied a command', () => {
    const machine = combine({ total: new Total(), words: new Words(), other: new Total() })
    void machine.apply({ part: 'total', command: { add: 5 } }, context)
    expect(machine.digest?.({ version: 1 })).toBe('total=5')
    void machine.apply({ part: 'other', command: { add: 7 } }, context)
    expect(machine.digest?.({ version: 1 })).toBe('total=5 other=7')
    expect(combine({ words: new Words() }).digest).toBeUndefined()
    const long = Object.assign(new Total(), { digest: () => 'x'.repeat(256) })
    const tooLong = combine({ long })
    void tooLong.apply({ part: 'long', command: { add: 1 } }, context)
    expect(tooLong.digest?.({ version: 1 })).toMatch(/^[0-9a-f]{64}$/)
  })

  it('combine() rejects an empty set of state machines, an invalid state machine name, and a state machine without an apply method', () => {
    expect(() => combine({})).toThrow('0 parts: give 1 to 255')
    expect(() => combine({ 'a b': new Total() })).toThrow("'a b' can't name a part")
    expect(() => combine({ a: {} as Total })).toThrow("the part 'a' has no method 'apply'")
    expect(() => combine(null as never)).toThrow('combine takes state machines by name')
  })
})

describe('a snapshot of a combined state machine', () => {
  it('with combine(), if one sub-state-machine fails to restore a snapshot, those already restored are rolled back to their previous state', async () => {
    const source = combine({ total: new Total(), words: new Words(), last: new Total() })
    void source.apply({ part: 'total', command: { add: 5 } }, context)
    const bytes = await snapshotOf(source)
    const last = Object.assign(new Total(), { restore: () => Promise.reject(new Error('no room')) })
    const target = combine({ total: new Total(), words: new Words(), last })
    void target.apply({ part: 'total', command: { add: 1 } }, context)
    await target.apply({ part: 'words', command: { type: 'add', word: 'old' } }, context)
    await expect(target.restore(streamOf(bytes), meta)).rejects.toThrow("part 'last': no room")
    expect([target.parts.total.value, target.parts.words.words]).toEqual([1, ['old']])
    expect(target.apply({ part: 'total', command: { add: 1 } }, context)).toBe(2)
  })

  it('with combine(), a restore keeps at most 64 MiB of previous state for a rollback, however many state machines are combined', async () => {
    const mebibyte = new Uint8Array(1024 * 1024)
    let pulledCount = 0
    const large = () =>
      Object.assign(new Blob(), {
        async *snapshot() {
          for (let count = 0; count < 32; count++, pulledCount++) yield mebibyte
        },
        async restore(chunks: AsyncIterable<Uint8Array>) {
          for await (const _ of chunks);
        },
      })
    const bytes = await snapshotOf(combine({ a: new Blob(), b: new Blob(), c: new Blob(), last: new Total() }))
    const last = Object.assign(new Total(), { restore: () => Promise.reject(new Error('no room')) })
    const target = combine({ a: large(), b: large(), c: large(), last })
    await expect(target.restore(streamOf(bytes), meta)).rejects.toThrow("part 'last': no room")
    expect(pulledCount).toBe(64)
    expect(target.apply({ part: 'b', command: Uint8Array.of(1) }, context)).toBe(1)
    expect(() => target.apply({ part: 'c', command: Uint8Array.of(1) }, context)).toThrow(
      'could not be rolled back: the states of the parts had more than 67108864 bytes together',
    )
  })

  it('with combine(), apply and snapshot throw after a failed snapshot restore that could not be rolled back', async () => {
    const source = combine({ total: new Total(), last: new Total() })
    const bytes = await snapshotOf(source)
    const total = new Total()
    const restore = total.restore.bind(total)
    let count = 0
    total.restore = (chunks) => ((count += 1) === 2 ? Promise.reject(new Error('no way back')) : restore(chunks))
    const last = Object.assign(new Total(), { restore: () => Promise.reject(new Error('no room')) })
    const target = combine({ total, last })
    await expect(target.restore(streamOf(bytes), meta)).rejects.toThrow("part 'last': no room")
    const apply = () => target.apply({ part: 'total', command: { add: 1 } }, context)
    expect(apply).toThrow(
      "part 'total': a restore failed (part 'last': no room), and the previous state could not be rolled back",
    )
    expect(() => target.snapshot({ index: 1, term: 1, signal })).toThrow('no way back')
  })

  it('a part that leaves bytes unread fails the restore before a later part is changed', async () => {
    const source = combine({ blob: new Blob(), total: new Total() })
    void source.apply({ part: 'blob', command: new Uint8Array(3 * BLOCK_BYTES) }, context)
    void source.apply({ part: 'total', command: { add: 5 } }, context)
    const lazy = Object.assign(new Blob(), {
      async restore(chunks: AsyncIterable<Uint8Array>) {
        for await (const _ of chunks) break
      },
    })
    const target = combine({ blob: lazy, total: new Total() })
    await expect(target.restore(streamOf(await snapshotOf(source)), meta)).rejects.toThrow("part 'blob' read only")
    expect(target.parts.total.value).toBe(0)
  })

  it('with combine(), restoring a snapshot that includes an unknown sub-state-machine fails, unless that sub-state-machine never applied a command', async () => {
    const newer = combine({ total: new Total(), words: new Words() })
    void newer.apply({ part: 'total', command: { add: 5 } }, context)
    const older = combine({ total: new Total() })
    await older.restore(streamOf(await snapshotOf(newer)), meta)
    expect(older.parts.total.value).toBe(5)
    await newer.apply({ part: 'words', command: { type: 'add', word: 'x' } }, context)
    void newer.apply({ part: 'total', command: { add: 1 } }, context)
    await expect(older.restore(streamOf(await snapshotOf(newer)), meta)).rejects.toMatchObject({
      code: 'RAFT_VERSION',
      message: expect.stringContaining("has a part 'words', and this program knows total"),
    })
    expect(older.parts.total.value).toBe(5)
  })

  it('with combine(), restoring a snapshot taken before a sub-state-machine was added succeeds only while the added state machine is still empty', async () => {
    const older = combine({ total: new Total() })
    void older.apply({ part: 'total', command: { add: 5 } }, context)
    const newer = combine({ words: new Words(), total: new Total() })
    await newer.restore(streamOf(await snapshotOf(older)), meta)
    expect([newer.parts.total.value, newer.parts.words.words]).toEqual([5, []])
    await newer.apply({ part: 'words', command: { type: 'add', word: 'x' } }, context)
    await expect(newer.restore(streamOf(await snapshotOf(older)), meta)).rejects.toThrow(
      "older than the part 'words', which holds state here",
    )
  })

  it('a state machine built with combine() rejects a snapshot from an unrelated state machine with RAFT_CORRUPTION', async () => {
    const target = combine({ total: new Total() })
    const bytes = new TextEncoder().encode('{"what":"another state machine"}')
    await expect(target.restore(streamOf(bytes), meta)).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })

  it('a state machine built with combine() refuses to restore a snapshot that is truncated or has trailing bytes', async () => {
    const source = combine({ a: new Total(), b: new Total() })
    const bytes = await snapshotOf(source)
    const target = combine({ a: new Total(), b: new Total() })
    void target.apply({ part: 'a', command: { add: 1 } }, context)
    for (const damaged of [
      Uint8Array.of(...bytes, 0),
      bytes.subarray(0, -1),
      bytes.subarray(0, 20),
      bytes.subarray(0, 0),
    ]) {
      await expect(target.restore(streamOf(damaged), meta)).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
    }
    expect(target.parts.a.value).toBe(1)
  })
})
