// The replicated state: log time, expiry, snapshots (H52, H60, H74, H127).
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { KvCommand, KvResult, SetCommand } from '../../src/state-machine/command.js'
import { KvStateMachine } from '../../src/state-machine/kv-state-machine.js'
import { CHUNK_BYTES } from '../../src/state-machine/snapshot-format.js'
import { SHORT_VALUE_BYTES } from '../../src/state-machine/stored-value.js'
import { TURN_STEPS } from '../../src/state-machine/work.js'
import { applied, applyAll, arbLog, chunksOf, entriesOf, META, set, snapshotBytes, textOf } from './commands.js'

function machineAt(): { machine: KvStateMachine; run(command: KvCommand, timestamp: number): KvResult } {
  const machine = new KvStateMachine()
  let index = 0
  return {
    machine,
    run: (command, timestamp) => applied(machine.apply(command, { index: ++index, term: 1, timestamp, version: 2 })),
  }
}

describe('addsData', () => {
  const remove = { type: 'delete', keys: [] } as const
  it.each<[string, boolean, KvCommand]>([
    ['SET', true, set('k', 'v')],
    ['DEL', false, remove],
    ['DEL in another database', false, { type: 'within', database: 1, command: remove }],
    [
      'a transaction of DEL and FLUSHDB',
      false,
      { type: 'transaction', watched: [], commands: [remove, { type: 'flush' }] },
    ],
    ['a transaction of DEL and SET', true, { type: 'transaction', watched: [], commands: [remove, set('k', 'v')] }],
    ['the tick that expires keys', false, { type: 'tick' }],
  ])('on nearly full disks, %s counts as adding data: %s', (_, expected, command) => {
    expect(new KvStateMachine().addsData(command)).toBe(expected)
  })
})

describe('log time', () => {
  it("a key expires exactly when the timestamp of the latest applied log entry reaches the key's expiry time", () => {
    const { machine, run } = machineAt()
    run(set('k', 'v', { expiry: { inMs: 100 } }), 1_000)
    run({ type: 'tick' }, 1_099)
    expect(textOf(machine.state.get('k')?.value)).toBe('v')
    run({ type: 'tick' }, 1_100)
    expect(machine.state.get('k')).toBeNull()
    expect(machine.state.size).toBe(0)
    expect(machine.state.nextExpiry()).toBeNull()
  })

  it("log entries from a leader whose clock is an hour behind do not move the state machine's clock back or revive expired keys (H74, H127)", () => {
    const { machine, run } = machineAt()
    const now = 10_000_000
    run(set('k', 'v', { expiry: { inMs: 50 } }), now)
    run({ type: 'tick' }, now + 60)
    expect(machine.state.get('k')).toBeNull()
    run({ type: 'tick' }, now - 3_600_000)
    run(set('other', 'v', { expiry: { inMs: 50 } }), now - 3_600_000)
    expect(machine.state.get('k')).toBeNull()
    expect(machine.state.logTime).toBe(now + 60)
    // Relative times count from log time, so the new key's lifetime isn't off by an hour either.
    expect(machine.state.get('other')?.expireAt).toBe(now + 110)
  })

  it('applying the same log twice gives identical snapshots, regardless of the local clock (H74)', {
    tags: 'slow',
  }, async () => {
    await fc.assert(
      fc.property(arbLog, async (log) => {
        const first = await snapshotBytes(applyAll(log))
        const second = await snapshotBytes(applyAll(log))
        expect(second.equals(first)).toBe(true)
      }),
    )
  })

  it('the checksum of the key-value state is the same after snapshot and restore, and changes when a value changes', {
    tags: 'slow',
  }, async () => {
    await fc.assert(
      fc.property(arbLog, async (log) => {
        const machine = applyAll(log)
        const copy = new KvStateMachine()
        await copy.restore(chunksOf(await snapshotBytes(machine), CHUNK_BYTES), META)
        expect(copy.digest()).toBe(machine.digest())
        const [[key, entry] = []] = entriesOf(machine)
        if (key === undefined || entry === undefined) return
        copy.state.database(0).put(key, { ...entry, value: `${String(entry.value)}!` })
        expect(copy.digest()).not.toBe(machine.digest())
      }),
    )
  })

  it('the checksum of a key-value state with long keys, long values and large log indexes matches the checksum that older releases compute', () => {
    const machine = new KvStateMachine()
    let index = 2 ** 32 - 3
    const write = (key: string, value: string, changes: Partial<SetCommand> = {}): void => {
      const context = { index: ++index, term: 1, timestamp: 1_800_000_000_000, version: 3 }
      applied(machine.apply(set(key, value, changes), context))
    }
    for (let i = 0; i < 6; i++) write(`key-${i}`, String.fromCharCode(97 + i).repeat(60 * i))
    write('a\u00ff', '\u00c8'.repeat(300), { expiry: { inMs: 5_000 } })
    write('key-1', 'other')
    write('k'.repeat(100), '\u0000\u00ff', { expiry: { atMs: 2 ** 51 } })
    expect(machine.digest()).toBe('8/2/1800000000000/2021570321')
  })

  it('the checksum of the key-value state matches the checksum computed by the older release that supported only one database', () => {
    const { machine, run } = machineAt()
    run(set('a', '1'), 1_000)
    run(set('b', '2'.repeat(300), { expiry: { inMs: 5_000 } }), 1_100)
    run(set('c', '3', { expiry: { inMs: 10 } }), 1_200)
    run({ type: 'increment', key: 'a', by: 5n }, 1_300)
    expect(machine.digest()).toBe('2/1/1300/2357232974')
  })

  it('after any sequence of commands, the key-value state holds no expired key and correctly counts the keys that have a TTL', {
    tags: 'slow',
  }, async () => {
    await fc.assert(
      fc.property(arbLog, (log) => {
        const machine = applyAll(log)
        const { state } = machine
        const expiries = entriesOf(machine).map(([, entry]) => entry.expireAt)
        for (const expireAt of expiries) expect(expireAt).toBeGreaterThan(state.logTime)
        const finite = expiries.filter(Number.isFinite)
        expect(state.database(0).volatileCount).toBe(finite.length)
        expect(state.database(0).nextExpiry()).toBe(finite.length === 0 ? null : Math.min(...finite))
      }),
    )
  })
})

describe('commands', () => {
  it('a conditional SET writes only if the key is present, absent or unmodified as required, and SET can return the previous value', () => {
    const { machine, run } = machineAt()
    expect(run(set('k', '1', { condition: 'present' }), 1)).toBeNull()
    expect(run(set('k', '1', { condition: 'absent' }), 1)).toBe('OK')
    expect(run(set('k', '2', { condition: 'absent' }), 1)).toBeNull()
    expect(textOf(run(set('k', '3', { returnPrevious: true }), 1) as Uint8Array)).toBe('1')
    const index = machine.state.get('k')?.index ?? 0
    expect(run(set('k', '4', { condition: { index: index - 1 } }), 1)).toBeNull()
    expect(run(set('k', '4', { condition: { index } }), 1)).toBe('OK')
  })

  it('a plain SET clears the expiry, while KEEPTTL, INCR and a failed conditional SET keep it', () => {
    const { machine, run } = machineAt()
    run(set('k', '1', { expiry: { inMs: 100 } }), 1_000)
    run(set('k', '2', { expiry: 'keep' }), 1_000)
    run({ type: 'increment', key: 'k', by: 1n }, 1_000)
    run(set('k', '9', { condition: 'absent' }), 1_000)
    expect(machine.state.get('k')?.expireAt).toBe(1_100)
    expect(textOf(machine.state.get('k')?.value)).toBe('3')
    run(set('k', '4'), 1_000)
    expect(machine.state.get('k')?.expireAt).toBe(Number.POSITIVE_INFINITY)
  })

  it("setting a key's TTL to zero or its expiry time to the past deletes the key immediately", () => {
    for (const time of [{ inMs: 0 }, { inMs: -1 }, { atMs: 1_000 }, { atMs: 0 }]) {
      const { machine, run } = machineAt()
      run(set('k', '1'), 1_000)
      expect(run({ type: 'expire', key: 'k', time, condition: 'always' }, 1_000)).toBe(1)
      expect(machine.state.get('k')).toBeNull()
      expect(machine.state.size).toBe(0)
    }
  })

  it('INCR is exact to 64 bits and rejects overflow', () => {
    const { run } = machineAt()
    run(set('k', '9223372036854775806'), 1)
    expect(run({ type: 'increment', key: 'k', by: 1n }, 1)).toBe(9_223_372_036_854_775_807n)
    expect(run({ type: 'increment', key: 'k', by: 1n }, 1)).toEqual({ failure: 'overflow' })
    for (const text of ['', ' 1', '01', '+1', '-0', '1.0', '9223372036854775808', 'x']) {
      run(set('k', text), 1)
      expect(run({ type: 'increment', key: 'k', by: 1n }, 1), text).toEqual({ failure: 'notInteger' })
    }
  })

  it('the key-value store treats names such as __proto__ and constructor as ordinary keys (H103)', () => {
    const { machine, run } = machineAt()
    expect(machine.state.get('__proto__')).toBeNull()
    run(set('__proto__', '1'), 1)
    expect(run({ type: 'delete', keys: ['__proto__', 'constructor'] }, 1)).toBe(1)
  })
})

describe('many keys', () => {
  const entryOf = (context: { index: number; timestamp: number }) => ({ ...context, term: 1, version: 2 })

  it('when 10,000 keys expire together, they disappear immediately and their memory is freed gradually over later event loop turns', {
    tags: 'slow',
  }, async () => {
    const { machine, run } = machineAt()
    for (let i = 0; i < 10_000; i++) run(set(`key-${i}`, 'v', { expiry: { atMs: 5_000 } }), 1_000)
    run(set('other', 'v'), 1_000)
    const freed = (): number =>
      machine.state
        .database(0)
        .capture()
        .reduce((sum, { size }) => sum + size, 0)
    run({ type: 'tick' }, 5_000)
    expect(machine.state.size).toBe(1)
    expect(machine.state.get('key-1')).toBeNull()
    expect(run({ type: 'keys', pattern: '*' }, 5_000)).toHaveLength(1)
    expect(freed()).toBeGreaterThan(8_000)
    for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve))
    expect(freed()).toBe(1)
  })

  it('writing or deleting many keys in one command is spread over several event loop turns, and still affects every key', async () => {
    const machine = new KvStateMachine()
    const keys = Array.from({ length: 2 * TURN_STEPS }, (_, i) => `key-${i}`)
    const pairs = keys.map((key) => [key, new Uint8Array(1)] as const)
    const turns = async (command: KvCommand, index: number): Promise<number> => {
      let count = 0
      let isDone = false
      const result = Promise.resolve(machine.apply(command, entryOf({ index, timestamp: 1 }))).then(() => {
        isDone = true
      })
      for (; !isDone; count++) await new Promise((resolve) => setImmediate(resolve))
      await result
      return count
    }
    expect(await turns({ type: 'setMany', pairs }, 1)).toBeGreaterThan(1)
    expect(machine.state.size).toBe(keys.length)
    expect(await turns({ type: 'transaction', watched: [], commands: [{ type: 'delete', keys }] }, 2)).toBeGreaterThan(
      1,
    )
    expect(machine.state.size).toBe(0)
  })
})

it("the key-value state machine copies the values it stores, so overwriting a command's buffer does not change them (H96)", () => {
  const { machine, run } = machineAt()
  const log = Buffer.from('v'.repeat(2 * SHORT_VALUE_BYTES))
  const short = log.subarray(0, SHORT_VALUE_BYTES)
  const long = log.subarray(0, SHORT_VALUE_BYTES + 1)
  run({ ...set('short', ''), value: short }, 1)
  run({ type: 'setMany', pairs: [['long', long]] }, 1)
  const expected = [short.toString(), long.toString()]
  log.fill(0)
  expect(['short', 'long'].map((key) => textOf(machine.state.get(key)?.value))).toEqual(expected)
})

describe('snapshot and restore', () => {
  it('values of any size survive snapshot and restore, and no snapshot chunk exceeds the chunk size limit (H61)', {
    tags: 'slow',
  }, async () => {
    const { machine, run } = machineAt()
    const sizes = [
      0,
      1,
      SHORT_VALUE_BYTES,
      SHORT_VALUE_BYTES + 1,
      CHUNK_BYTES - 40,
      CHUNK_BYTES,
      3 * CHUNK_BYTES + 1,
      2,
    ]
    const valueOf = (size: number) => String.fromCharCode(size % 256).repeat(size)
    for (const size of sizes) run(set(`of ${size}`, valueOf(size)), 1)
    const chunks: Uint8Array[] = []
    for await (const chunk of machine.snapshot({ index: 1, term: 1, signal: new AbortController().signal })) {
      expect(chunk.length).toBeLessThanOrEqual(CHUNK_BYTES)
      chunks.push(chunk)
    }
    const restored = new KvStateMachine()
    await restored.restore(chunksOf(Buffer.concat(chunks), 1_000), META)
    for (const size of sizes) expect(textOf(restored.state.get(`of ${size}`)?.value) === valueOf(size)).toBe(true)
  })

  it('restoring a snapshot taken at any log index and applying the remaining entries gives the same state as applying the whole log', {
    tags: 'slow',
  }, async () => {
    await fc.assert(
      fc.property(arbLog, fc.nat(60), fc.integer({ min: 1, max: 700 }), async (log, at, chunkSize) => {
        const cut = Math.min(at, log.length)
        const content = await snapshotBytes(applyAll(log.slice(0, cut)))
        const restored = new KvStateMachine()
        await restored.restore(chunksOf(content, chunkSize), META)
        applyAll(log.slice(cut), restored, cut + 1)
        expect((await snapshotBytes(restored)).equals(await snapshotBytes(applyAll(log)))).toBe(true)
      }),
      { numRuns: 50 },
    )
  })

  it('a snapshot is unaffected by commands applied while it is being read (H52)', { tags: 'slow' }, async () => {
    const { machine, run } = machineAt()
    for (let i = 0; i < 5_000; i++) run(set(`key-${i}`, 'x'.repeat(100)), 1)
    const before = await snapshotBytes(machine)
    const chunks: Uint8Array[] = []
    let n = 0
    for await (const chunk of machine.snapshot({ index: 1, term: 1, signal: new AbortController().signal })) {
      expect(chunk.length).toBeLessThanOrEqual(CHUNK_BYTES)
      chunks.push(chunk)
      for (let i = 0; i < 100; i++) run(set(`key-${n++}`, 'changed'), 1)
      run({ type: 'delete', keys: [`key-${4_000 + n}`] }, 1)
    }
    expect(Buffer.concat(chunks).equals(before)).toBe(true)
    expect(chunks.length).toBeGreaterThan(5)
  })

  it('restoring a snapshot that is corrupt, truncated or followed by extra bytes fails, and leaves the previous state intact (H60)', {
    tags: 'slow',
  }, async () => {
    const source = machineAt()
    for (let i = 0; i < 20; i++) source.run(set(`key-${i}`, `value-${i}`), 1_000)
    const content = await snapshotBytes(source.machine)
    const target = machineAt()
    target.run(set('old', 'state'), 1)
    const before = await snapshotBytes(target.machine)
    const damaged = [
      ...Array.from(content.keys(), (at) => {
        const copy = Buffer.from(content)
        copy[at] = (copy[at] ?? 0) ^ 0x41
        return copy
      }),
      ...Array.from(content.keys(), (length) => content.subarray(0, length)),
      Buffer.concat([content, Buffer.of(0)]),
      Buffer.concat([content, content]),
    ]
    for (const stream of damaged) {
      await expect(target.machine.restore(chunksOf(stream, 97), META)).rejects.toMatchObject({
        code: 'RAFT_CORRUPTION',
      })
    }
    expect((await snapshotBytes(target.machine)).equals(before)).toBe(true)
    await target.machine.restore(chunksOf(content, 97), META)
    expect((await snapshotBytes(target.machine)).equals(content)).toBe(true)
  })

  it('streaming a snapshot stops with an error when its AbortSignal is aborted', async () => {
    const { machine, run } = machineAt()
    for (let i = 0; i < 3; i++) run(set(`key-${i}`, 'x'.repeat(CHUNK_BYTES)), 1)
    const ended = new AbortController()
    const iterator = machine.snapshot({ index: 1, term: 1, signal: ended.signal })[Symbol.asyncIterator]()
    await iterator.next()
    ended.abort(new Error('given up'))
    await expect(iterator.next()).rejects.toThrow('given up')
  })
})
