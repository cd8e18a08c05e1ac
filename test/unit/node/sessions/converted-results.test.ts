// A result that a session can't store unchanged reaches its first caller as it is, and a retry gets an error.
import { createStateMachine, jsonCodec, msgpackCodec } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { encodeResult, resultCodecOf } from '../../../../src/codec/result-codec.js'
import { errorOf } from '../../../support/test-cluster.js'
import { createRestarts } from '../replicated/restarts.js'

const returning = (result: unknown) => createStateMachine({ initialState: {}, apply: () => result })

const cycle: { self?: unknown } = {}
cycle.self = cycle

describe.each([
  ['msgpackCodec', msgpackCodec],
  ['jsonCodec', jsonCodec],
])('with %s', (_, resultCodec) => {
  it.each<[string, unknown, unknown]>([
    ['a bigint', { sum: 2n ** 70n }, { sum: '1180591620717411303424' }],
    ['a Date', new Date(0), '1970-01-01T00:00:00.000Z'],
    ['a Map', new Map([['a', new Set([1])]]), [['a', [1]]]],
    ['a RangeError', new RangeError('sold out'), { name: 'RangeError', message: 'sold out' }],
    ['a string with half of a surrogate pair', '\ud800', '\ufffd'],
    ['a cycle', cycle, { self: null }],
    ['a function', () => 1, null],
    ['an undefined item', [undefined, 1], [null, 1]],
    ['a symbol key', { [Symbol.for('id')]: 1 }, {}],
  ])(
    'a result with %s arrives unchanged, takes the size of its converted copy, and its retry rejects, also after a restore',
    async (type, result, copy) => {
      const { start, warnings } = createRestarts()
      const node = await start(returning(result), { resultCodec })
      const session = await node.openSession({ id: 's' })
      const first = await session.propose(1)
      expect(first.result).toStrictEqual(result)
      expect(warnings[0]).toMatch(new RegExp(`can't store ${type}.*retry rejects`))
      expect(encodeResult(resultCodecOf(resultCodec), result).data).toHaveLength(resultCodec.encode(copy).length)
      expect(await errorOf(session.propose(1, { sequence: 1 }))).toMatchObject({
        code: 'RAFT_INVALID_OPTION',
        outcome: 'unknown',
        message: expect.stringMatching(`was applied at index ${first.index}.*it has ${type}`),
      })

      await node.takeSnapshot()
      await node.stop()
      const restored = await start(returning(result), { resultCodec })
      const resumed = await restored.openSession({ id: 's' })
      expect(await errorOf(resumed.propose(1, { sequence: 1 }))).toMatchObject({
        code: 'RAFT_INVALID_OPTION',
        outcome: 'unknown',
        message: expect.stringMatching(`was applied at index ${first.index}.*it is not a plain value`),
      })
    },
  )

  it.each([
    [undefined, undefined],
    [{ ok: true, previous: undefined }, { ok: true }],
  ])('the result %j is no conversion, so a retry gets the first answer', async (result, kept) => {
    const { start, warnings } = createRestarts()
    const session = await (await start(returning(result), { resultCodec })).openSession()
    const first = await session.propose(1)
    expect(first.result).toStrictEqual(kept)
    expect(await session.propose(1, { sequence: 1 })).toStrictEqual(first)
    expect(warnings).toEqual([])
  })
})

it('a node that has replayed its log still rejects the retry of a converted result', async () => {
  const { start } = createRestarts()
  const node = await start(returning(5n))
  await (await node.openSession({ id: 's' })).propose(1)
  await node.stop()
  const resumed = await (await start(returning(5n))).openSession({ id: 's' })
  await expect(resumed.propose(1, { sequence: 1 })).rejects.toThrow(/was applied/)
})

it('a converted result is a copy of the state as of its own command', async () => {
  const machine = createStateMachine({
    initialState: { stock: new Map<number, bigint>() },
    apply: ({ stock }, item: number) => stock.set(item, 1n),
  })
  const session = await (await createRestarts().start(machine)).openSession()
  const results = (await session.proposeMany([1, 2])).map(({ result }) => result as Map<number, bigint>)
  expect(results.map((stock) => [...stock.keys()])).toEqual([[1], [1, 2]])
  results[1]!.clear()
  expect(machine.state.stock.size).toBe(2)
})

it('the stored error of a resultCodec that wraps a built-in one has the same size as in earlier releases', () => {
  const wrapper = { encode: (result: unknown) => msgpackCodec.encode(result), decode: msgpackCodec.decode }
  const earlier =
    'msgpackCodec carries plain values only, and the value is a Date: convert it first, or give the node a codec of your own'
  expect(encodeResult(resultCodecOf(wrapper), new Date(0)).data).toHaveLength(earlier.length)
})

it('a resultCodec that keeps a bigint answers the retry', async () => {
  const { start, warnings } = createRestarts()
  const resultCodec = {
    encode: (result: bigint) => Buffer.from(String(result)),
    decode: (data: Uint8Array) => BigInt(Buffer.from(data).toString()),
  }
  const session = await (await start(returning(5n), { resultCodec })).openSession()
  await session.propose(1)
  expect((await session.propose(1, { sequence: 1 })).result).toBe(5n)
  expect(warnings).toEqual([])
})
