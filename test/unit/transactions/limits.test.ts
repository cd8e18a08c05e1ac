// Each limit of a call: where it lies, what its refusal says, and that the refusal is counted once.
// @module-tag slow
import { type Codec, jsonCodec, msgpackCodec } from 'helios-raft'
import { describe, expect, it, vi } from 'vitest'
import { MAX_VISITS } from '../../../src/transactions/effects/draft.js'
import { MAX_CALLS, MAX_INPUT_LENGTH } from '../../../src/transactions/limits.js'
import { errorOf } from '../../support/test-cluster.js'
import { MIB, RESERVE, Volume } from '../node/disk-reserve/space-cluster.js'
import { Cluster, ELECTION_MS, PATIENT, track } from './cluster.js'
import { counter, type Table } from './counter.js'

const TOO_LARGE = { code: 'RAFT_TOO_LARGE', outcome: 'rejected', retryable: false }
const OVERLOADED = { code: 'RAFT_OVERLOADED', outcome: 'rejected', retryable: true }

const SIZED: Table = {
  measure: (_, text) => text.length,
  fill: (state, [text, count]) => void (state.text = text.repeat(count)),
}

/** Returns the largest count up to `upTo` that `attempt` accepts. Every refusal must be RAFT_TOO_LARGE. */
async function largestAccepted(upTo: number, attempt: (count: number) => Promise<unknown>): Promise<number> {
  let accepted = 0
  for (let refused = upTo + 1; refused - accepted > 1;) {
    const count = Math.floor((accepted + refused) / 2)
    const error = await attempt(count).then(
      () => null,
      (thrown: unknown) => thrown,
    )
    if (error === null) accepted = count
    else {
      expect(error).toMatchObject(TOO_LARGE)
      refused = count
    }
  }
  return accepted
}

describe.each([
  ['msgpackCodec', msgpackCodec],
  ['jsonCodec', jsonCodec],
])('sizes with %s', (_, codec) => {
  it('an input, and effects, of nearly 1 MB pass, and keep their place among small calls', async () => {
    const cluster = await Cluster.start(() => counter(SIZED), { node: { codec } })
    const { add, measure, fill } = cluster.calls('b')
    const calls = [add!(1), measure!('x'.repeat(999_000)), fill!(['x', 999_000]), fill!(['€', 333_000]), add!(1)]
    expect(await cluster.endings(...calls.map(track))).toEqual([1, 999_000, undefined, undefined, 2])
    await cluster.expectEverywhere({ count: 2, text: '€'.repeat(333_000) })
  })

  it.each([
    ['x', 1],
    ['€', 3],
    ['𝄞', 4],
  ])('with small limits, an input and effects of "%s" nearly reach commandBytes', async (text, bytes) => {
    const limits = { commandBytes: 4_096, snapshotChunkBytes: 1_024 }
    const cluster = await Cluster.start(() => counter(SIZED), { node: { codec, limits } })
    const keyed = (count: number) => ({ idempotencyKey: `é"${count}` })
    const inputCount = await largestAccepted(4_096, (count) =>
      cluster.call('b', 'measure', text.repeat(count), keyed(count)),
    )
    const effectsCount = await largestAccepted(4_096, (count) => cluster.call('b', 'fill', [text, count]))
    for (const count of [inputCount, effectsCount]) {
      expect(count * bytes).toBeGreaterThan(4_096 - 400)
      expect(count * bytes).toBeLessThan(4_096)
    }
    await cluster.expectEverywhere({ text: text.repeat(effectsCount) })
  })

  it('many calls full of escapes share batches that fit a small commandBytes', async () => {
    const cluster = await Cluster.start(undefined, { node: { codec, limits: { commandBytes: 2_048 } } })
    const texts = Array.from({ length: 100 }, (_, at) => '"\\\u0001€'.repeat(at % 20))
    expect(await cluster.endings(...texts.map((text) => track(cluster.calls('b').echo!(text))))).toEqual(texts)
    expect(cluster.counted).toEqual([])
  })
})

describe('a call that is too large', () => {
  it.each(['a', 'b'])("on '%s', the input's refusal states the limit and a way out", async (id) => {
    const cluster = await Cluster.start()
    const error = await cluster.failure(id, 'echo', 'x'.repeat(1_000_000))
    expect(error).toMatchObject(TOO_LARGE)
    expect(error.message).toMatch(/input of echo takes 1000\d+ bytes.*limit is 999\d+.*commandBytes.*split it/)
    expect(cluster.counted).toEqual([`${id} RAFT_TOO_LARGE`])
  })

  it.each(['a', 'b'])("on '%s', effects are refused alone, with the limit and a way out", async (id) => {
    const cluster = await Cluster.start(() => counter(SIZED))
    const { add, fill } = cluster.calls(id)
    const [before, error, after] = await cluster.settled(Promise.all([add!(1), errorOf(fill!(['x', 1e6])), add!(1)]))
    expect([before, after]).toEqual([1, 2])
    expect(error).toMatchObject(TOO_LARGE)
    expect(error.message).toMatch(/effects and the result of fill take 1000\d+ bytes.*limit is 999\d+.*split the work/)
    expect(cluster.counted).toEqual([`${id} RAFT_TOO_LARGE`])
    expect(cluster.machine(id).state).not.toHaveProperty('text')
  })

  it.each(['a', 'b'])("on '%s', effects that only the codec's escapes make too large are refused alone", async (id) => {
    const node = { codec: jsonCodec, limits: { commandBytes: 4_096 } }
    const cluster = await Cluster.start(() => counter(SIZED), { node })
    const { add, fill } = cluster.calls(id)
    const [before, error, after] = await cluster.settled(Promise.all([add!(1), errorOf(fill!(['"', 1_500])), add!(1)]))
    expect([before, after]).toEqual([1, 2])
    expect(error).toMatchObject({ ...TOO_LARGE, message: expect.stringContaining('commandBytes') })
    // The leader also counts its refused batch.
    expect(cluster.counted).toEqual(['a RAFT_TOO_LARGE', `${id} RAFT_TOO_LARGE`])
  })

  it('with a codec that inflates every batch, calls get batches of their own', async () => {
    const codec: Codec<unknown> = {
      encode: (command) => jsonCodec.encode([command, ' '.repeat(8 * JSON.stringify(command).length)]),
      decode: (bytes) => (jsonCodec.decode(bytes) as unknown[])[0],
    }
    const cluster = await Cluster.start(undefined, { node: { codec, limits: { commandBytes: 4_096 } } })
    const calls = Array.from({ length: 30 }, () => track(cluster.calls('b').add!(1)))
    expect(await cluster.endings(...calls)).toEqual(calls.map((_, at) => at + 1))
    expect(cluster.counted).not.toContain('b RAFT_TOO_LARGE')
  })

  it('a member with the longest id can send an input up to the limit', async () => {
    const id = 'b'.repeat(64)
    const limits = { commandBytes: 4_096, snapshotChunkBytes: 1_024 }
    const cluster = await Cluster.start(() => counter(SIZED), { ids: ['a', id], node: { limits } })
    const measure = (count: number) => cluster.call(id, 'measure', 'x'.repeat(count), { idempotencyKey: `${count}` })
    expect(await largestAccepted(4_096, measure)).toBeGreaterThan(3_500)
  })

  it('with a small commandBytes, a long error reaches its caller shortened', async () => {
    const fail: Table[string] = (_, fieldLength) => {
      throw Object.assign(new RangeError('€'.repeat(1_000)), { field: 'x'.repeat(fieldLength) })
    }
    const cluster = await Cluster.start(() => counter({ fail }), { node: { limits: { commandBytes: 4_096 } } })
    const head = { name: 'RangeError', message: expect.stringMatching(/^€{100}/) }
    expect(await cluster.failure('b', 'fail', 2)).toMatchObject({ ...head, field: 'xx' })
    expect(await cluster.failure('b', 'fail', 5_000)).toMatchObject(head)
  })

  it('a limit that is lowered while a call is pending fails that call, and no later one', async () => {
    const cluster = await Cluster.start(() => counter(SIZED))
    const calls = [track(cluster.calls('b').measure!('x'.repeat(10_000))), track(cluster.calls('b').add!(1))]
    cluster.node('b').reconfigure({ limits: { commandBytes: 4_096, snapshotChunkBytes: 1_024 } })
    expect(await cluster.endings(...calls)).toEqual([expect.stringContaining('RAFT_TOO_LARGE'), 1])
  })
})

describe('overload', () => {
  it('a member refuses the call after its limit of pending ones, and recovers', async () => {
    const cluster = await Cluster.start()
    const { add } = cluster.calls('b')
    const accepted = Promise.all(Array.from({ length: MAX_CALLS }, () => add!(1)))
    const error = await errorOf(add!(1))
    expect(error).toMatchObject({ ...OVERLOADED, message: expect.stringMatching(/16384.*await some/) })
    await cluster.settled(accepted)
    expect(await cluster.call('b', 'add', 0)).toBe(MAX_CALLS)
    expect(cluster.counted).toEqual(['b RAFT_OVERLOADED'])
  })

  it('a member refuses the call after its limit of pending input', async () => {
    const cluster = await Cluster.start(() => counter(SIZED))
    // The quotes of its JSON bring each input to a 64th of the limit.
    const text = 'x'.repeat(MAX_INPUT_LENGTH / 64 - 2)
    const accepted = Promise.all(Array.from({ length: 64 }, () => cluster.calls('a').measure!(text)))
    expect(await errorOf(cluster.calls('a').add!(1))).toMatchObject(OVERLOADED)
    await cluster.settled(accepted)
    expect(await cluster.call('a', 'measure', text)).toBe(text.length)
  })

  it("a full queue on the leader refuses another member's call, which has no effect", async () => {
    const cluster = await Cluster.start()
    cluster.isLost = (message) => message.type === 'appendEntries' && message.entries.length > 0
    const accepted = [cluster.calls('c').add!(1)]
    await cluster.clock.run(5)
    for (let count = 1; count < MAX_CALLS; count++) accepted.push(cluster.calls('a').add!(1))
    accepted.push(cluster.calls('b').add!(1))
    await cluster.clock.run(5)
    const error = await cluster.failure('b', 'add', 1)
    expect(error).toMatchObject({ ...OVERLOADED, message: expect.stringMatching(/queue holds 16384.*await some/) })
    cluster.heal()
    await cluster.settled(Promise.all(accepted))
    await cluster.expectEverywhere({ count: MAX_CALLS + 1 })
    expect(cluster.counted).toEqual(['b RAFT_OVERLOADED'])
  })
})

describe('long transactions', () => {
  it('one that visits too much is rejected although it catches the error', async () => {
    const scan: Table[string] = (state) => {
      state.count = 1
      try {
        for (;;) for (const _ of state.rows.keys());
      } catch {
        return 'caught'
      }
    }
    const rows = new Map(Array.from({ length: 1_000 }, (_, key) => [key, 0]))
    const cluster = await Cluster.start(() => counter({ scan }, { initialState: { count: 0, rows } }))
    const error = await cluster.failure('b', 'scan')
    expect(error).toMatchObject(TOO_LARGE)
    expect(error.message).toMatch(new RegExp(`more than ${MAX_VISITS}.*node.read.*several calls`))
    expect(cluster.counted).toEqual(['b RAFT_TOO_LARGE'])
    await cluster.expectEverywhere({ count: 0 })
  })

  it('an endless loop in a resent call is stopped, and the calls around it take effect', async () => {
    const spin: Table[string] = (state) => {
      state.count += 100
      for (;;);
    }
    const cluster = await Cluster.start(() => counter({ spin }))
    // The first leader never answers, as if it hung.
    cluster.isolate('a')
    const calls = cluster.calls('b')
    const all = [calls.add!(1, PATIENT), errorOf(calls.spin!(undefined, PATIENT)), calls.add!(1, PATIENT)]
    const [before, error, after] = await cluster.settled(Promise.all(all))
    expect([before, after]).toEqual([1, 2])
    expect(error).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'rejected', retryable: false })
    expect(error.message).toMatch(/spin was stopped after 400 ms.*endless loop/)
    expect(await cluster.call('c', 'add', 1)).toBe(3)
  })

  it("a resent call's error is the same as any other's", async () => {
    const cluster = await Cluster.start()
    cluster.isolate('a')
    const error = await cluster.failure('b', 'fail', 'no funds', PATIENT)
    expect(error).toMatchObject({ name: 'Error', message: 'no funds' })
    expect(error.stack).toMatch(/^Error: no funds\n\s+at .*counter\.ts/)
  })

  it('without node:vm, a resent call runs without a time limit', async () => {
    const cluster = await Cluster.start()
    using getBuiltinModule = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined)
    cluster.isolate('a')
    expect(await cluster.call('b', 'add', 1, PATIENT)).toBe(1)
    expect(getBuiltinModule).toHaveBeenCalledWith('node:vm')
  })

  it('slow transactions are spread over several batches', async () => {
    const cluster: Cluster = await Cluster.start(() => counter({ work: () => cluster.clock.jump(6) }))
    const { lastIndex } = cluster.node('a').status()
    await cluster.endings(...Array.from({ length: 6 }, () => track(cluster.calls('a').work!())))
    expect(cluster.node('a').status().lastIndex - lastIndex).toBe(3)
  })
})

describe('nearly full disks', () => {
  async function clusterWith(freeBytes: number): Promise<{ cluster: Cluster; volume: Volume }> {
    const volume = new Volume()
    const cluster = await Cluster.start(undefined, { prepareStorage: (storage) => volume.holdLog(storage) })
    await cluster.call('a', 'put', ['old', { cents: 1 }], { idempotencyKey: 'old' })
    volume.freeBytes = freeBytes
    await cluster.clock.run(10 * ELECTION_MS)
    return { cluster, volume }
  }

  // Feature pair: transactions, full budget
  it.each(['a', 'b'])("on '%s', only the calls that add data are refused, until there is space", async (id) => {
    const { cluster, volume } = await clusterWith(RESERVE - MIB)
    const { put, drop, echo } = cluster.calls(id)
    const retry = put!(['old', { cents: 1 }], { idempotencyKey: 'old' })
    const calls = [retry, put!(['new', { cents: 2 }]), drop!('old'), echo!(1)].map(track)
    expect(await cluster.endings(...calls)).toEqual([undefined, 'RAFT_NO_SPACE rejected', true, 1])
    // The leader also counts its refused batch.
    expect(cluster.counted).toEqual(['a RAFT_NO_SPACE', `${id} RAFT_NO_SPACE`])
    volume.freeBytes = 3 * RESERVE
    await cluster.clock.run(10 * ELECTION_MS)
    await cluster.call(id, 'put', ['new', 2])
    await cluster.expectEverywhere({ rows: new Map([['new', 2]]) })
  })

  it.each(['a', 'b'])("on '%s', a full disk refuses every call", async (id) => {
    const { cluster } = await clusterWith(1)
    expect(await cluster.failure(id, 'drop', 'old')).toMatchObject({ code: 'RAFT_NO_SPACE', outcome: 'rejected' })
    expect(cluster.counted).toEqual([`${id} RAFT_NO_SPACE`])
  })
})
