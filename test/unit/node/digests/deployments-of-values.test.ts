// The hashes of equal states that were built in different ways: kept in memory, restored, or by another release.
import { combine, createStateMachine } from 'helios-raft'
import { expect, it } from 'vitest'
import { digestScopeOf, graphKeyOf, StateHashes, WINDOW } from '../../../../src/node/digests/state-hashes.js'
import { hashOfText } from '../../../../src/node/digests/structural-hash.js'
import { randomState } from '../../../support/random-state.js'

const keyOf = (name: string) => hashOfText(name) >>> 0

function machineOf(data: unknown, concurrentSnapshots = false) {
  const machine = createStateMachine({ initialState: { data: null as unknown }, apply() {}, concurrentSnapshots })
  machine.state.data = data
  return machine
}

/** Hashes a state whole, and the first window of its field `data`. */
function hashesOf(given: object) {
  const window = { key: keyOf('data'), path: [], start: 0, count: 400 }
  const hashes = new StateHashes({ given, diskStates: new Map() }, () => {}).compute(500, window)
  // It depends on the cost, and isn't compared.
  hashes.delete(WINDOW.capacity)
  return hashes
}

it.each([false, true])(
  'a random state has the same hashes in memory, during a snapshot and restored (concurrentSnapshots: %s)',
  { tags: 'slow' },
  async (isConcurrent) => {
    for (let seed = 0; seed < 15; seed++) {
      const shared = randomState(seed, false)
      const data = new Map<unknown, unknown>(Array.from({ length: 300 }, (_, at) => [at, { at }]))
      const original = machineOf(data.set('shared', shared).set(shared, new Date(Number.NaN)), isConcurrent)
      Object.assign(original.state, { shared, self: Object.freeze({ root: original.state }) })
      const before = hashesOf(original)
      const isHashedWhole = before.has(keyOf('data')) || before.has(graphKeyOf(keyOf('data')))
      expect([isHashedWhole, before.has(WINDOW.records)], `seed ${seed}`).toEqual([true, true])

      const chunks = await original.snapshot({} as never)
      const during = hashesOf(original)
      const restored = machineOf(null, isConcurrent)
      await restored.restore(chunks, {} as never)

      expect([during, hashesOf(restored)], `seed ${seed}`).toEqual([before, before])
    }
  },
)

function throwing(): never {
  throw new Error('the getter was called')
}

const REFUSED: Record<string, object> = {
  'a subclass of Map': new (class Cache extends Map<number, number> {})([[1, 2]]),
  'a subclass of Set': new (class Tags extends Set {})([1]),
  'a subclass of Array': class List extends Array {}.of(1),
  'a subclass of Date': new (class Day extends Date {})(1),
  'a subclass of Uint8Array': new (class Id extends Uint8Array {})(1),
  'an imitation of a Map': Object.create({ [Symbol.toStringTag]: 'Map', forEach() {} }),
  'a Map with a property': Object.assign(new Map([[1, 2]]), { total: 2 }),
  'a getter': Object.defineProperty({}, 'total', { get: throwing, enumerable: true }),
  'a hidden property': Object.defineProperty({}, 'total', { value: 2 }),
  'a symbol as a key': { [Symbol('total')]: 2 },
}

it.each(Object.entries(REFUSED))('%s, which a snapshot refuses, is not compared', (_, value) => {
  expect(() => machineOf(value).snapshot({} as never)).toThrow('which a snapshot would lose')
  expect([...hashesOf(machineOf(value))]).toEqual([])

  const inRecord = hashesOf(machineOf([{ value }]))
  expect([inRecord.has(keyOf('data')), inRecord.has(WINDOW.records)]).toEqual([false, false])
})

it('each order of the parts that have a digest has a scope of its own, whatever the other parts', () => {
  const scopeOf = (...names: string[]) => {
    const partOf = (name: string) => ({ ...machineOf(null), ...(name !== 'plain' && { digest: () => name }) })
    const given = combine(Object.fromEntries(names.map((name) => [name, partOf(name)])))
    for (const part of names) void given.apply({ part, command: null } as never, { index: 1, term: 1, timestamp: 0 })
    return digestScopeOf({ given, diskStates: new Map() })
  }
  const orders = ['a z cluster', 'a cluster z', 'z a cluster', 'z cluster a', 'cluster a z', 'cluster z a']

  expect(new Set(orders.map((order) => scopeOf(...order.split(' ')))).size).toBe(orders.length)
  expect(scopeOf('z', 'plain', 'a')).toBe(scopeOf('plain', 'z', 'a'))
  // Members of 0.2 send this sum, and stored answers contain it.
  expect(scopeOf('a', 'z', 'cluster')).toBe((hashOfText('a/') + hashOfText('z/') + hashOfText('cluster/')) >>> 0)
})
