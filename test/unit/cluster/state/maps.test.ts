// Map behaviour that the model test in ../maps-model.test.ts doesn't cover: limits, multi-key writes, values, and the
// history for watchers.
import { beforeEach, expect, it } from 'vitest'
import { MapEntry } from '../../../../src/cluster/state/maps/entry.js'
import { HISTORY_BYTES, type MapChange, MapHistory } from '../../../../src/cluster/state/maps/history.js'
import { MAP_LIMITS } from '../../../../src/cluster/state/maps/limits.js'
import { bytesOfValue } from '../../../../src/cluster/state/stored-value.js'
import { bytes, STARTED, StateReplica, withLimits } from './state-replica.js'

let replica: StateReplica
beforeEach(() => void (replica = new StateReplica()))

const change = (key: string, more: object = {}) => ({ type: 'set', map: 'm', key, value: bytes(1), ...more })
/** Sets a key. Returns the name of the limit that rejected it, otherwise the result's type. */
function set(key: string, more: object = {}, process = 1): string {
  const { type, limit } = replica.send('maps', change(key, more), process)
  return type === 'full' ? limit : type
}
const remove = (key: string) => replica.send('maps', { type: 'delete', map: 'm', key })
const write = (changes: object[], jobs: object[] = []) => replica.send('writes', { type: 'write', changes, jobs })
const table = (name = 'm') => replica.state.parts.maps.table(name)!
const entryOf = (value: unknown) =>
  new MapEntry({ name: 'm', number: 0 }, { key: 'key', version: 1, endsAt: 0, owner: 0 }, bytesOfValue('m', value))

it('at the key or map count limit, a new key or map is rejected, but existing keys can still be changed', () => {
  withLimits(MAP_LIMITS, { keys: 2, maps: 1 }, () => {
    expect([set('a'), set('a', { map: 'other' }), set('b'), set('c'), set('b')]).toEqual([
      'changed',
      'maps',
      'changed',
      'keys',
      'changed',
    ])
    remove('a')
    expect(set('c')).toBe('changed')
  })
})

it("the maps' byte limit counts keys and values, and replacing a value counts only the difference in size", () => {
  withLimits(MAP_LIMITS, { bytes: 10 }, () => {
    const answers = [9, 8, 8, 9, 4].map((size) => set('ab', { value: bytes(size) }))
    expect(answers).toEqual(['bytes', 'changed', 'changed', 'bytes', 'changed'])
    expect([set('c', { value: bytes(4) }), set('c', { value: bytes(3) })]).toEqual(['bytes', 'changed'])
  })
})

it('the number of ephemeral (whileAlive) map keys per process is limited', () => {
  withLimits(MAP_LIMITS, { keysOfProcess: 1 }, () => {
    const own = { whileAlive: true }
    expect([set('a', own), set('a', own), set('b', own), set('b')]).toEqual([
      'changed',
      'changed',
      'keysOfProcess',
      'changed',
    ])
    expect([set('b', { ...own, keepsEnd: true }), set('c', own, 2), set('c', own)]).toEqual([
      'changed',
      'changed',
      'keysOfProcess',
    ])
  })
})

it('the command behind cluster.write applies all of its map changes and job insertions, or none of them', () => {
  const job = { type: 'add', queue: 'q', id: 'j', data: bytes(1) }
  expect(write([change('a'), change('b', { ifVersion: 4 })], [job])).toEqual({ type: 'other' })
  withLimits(MAP_LIMITS, { keys: 1 }, () => {
    expect(write([change('a'), change('b')], [job])).toEqual({ type: 'mapsFull', limit: 'keys' })
  })
  expect([table(), replica.state.parts.queues.table('q')]).toEqual([undefined, undefined])
  expect(write([change('a'), change('b')], [job])).toEqual({ type: 'written', jobs: [[STARTED * 1_000, true]] })
  expect([...table().entries.keys()]).toEqual(['a', 'b'])
})

it("when a process dies, its ephemeral keys expire one map at a time, oldest key first, and each emits a 'changed' event", () => {
  const changed = replica.listen('changed')
  set('first')
  for (const [map, key] of [
    ['n', 'x'],
    ['m', 'y'],
    ['m', 'z'],
    ['m', 'y'],
  ]) {
    set(key!, { map, whileAlive: true })
  }
  changed.length = 0
  replica.kill(1)
  expect(changed).toEqual([
    ['m', 'z', 5],
    ['m', 'y', 6],
    ['n', 'x', 2],
  ])
})

it("a map's change history records each set, delete and expiry together with the key's previous entry", () => {
  set('a')
  set('a', { ttlMs: 5 })
  replica.advance(5)
  set('a')
  remove('a')
  const changes = [0, 1, 2, 3, 4].map((version) => table().history.after(version)!)
  expect(changes.map(({ type, entry, previous }) => [type, entry?.version, previous?.version])).toEqual([
    ['set', 1, undefined],
    ['set', 2, 1],
    ['expire', undefined, 2],
    ['set', 4, undefined],
    ['delete', undefined, 4],
  ])
})

it("a map's change history is cleared after a snapshot restore and when the cluster is recreated", async () => {
  set('a')
  await replica.restart()
  expect([table().history.base, table().history.after(1)]).toEqual([1, undefined])
  const changed = replica.listen('changed')
  replica.hello('c', { foundingId: 'new' })
  replica.hello('d', { foundingId: 'newer' })
  expect(changed).toEqual([
    ['m', null, STARTED * 1_000],
    ['m', null, STARTED * 1_000 + 1],
  ])
  expect(table().history.base).toBe(STARTED * 1_000 + 1)
})

it('the memory limit for the change histories that map watchers read is divided equally among all replicated maps', () => {
  set('large', { value: bytes(HISTORY_BYTES / 256) })
  for (let at = 2; at < 256; at++) set('a', { map: `${at}` })
  expect(table().history.base).toBe(0)
  set('a', { map: 'last' })
  expect(table().history.base).toBe(1)
})

it('MapHistory evicts its oldest changes beyond its size limit', () => {
  const history = new MapHistory()
  const entry = entryOf(1)
  const changeAt = (at: number): MapChange => ({ type: 'set', key: `${1_000 + at}`, entry, previous: entry })
  const size = 300 + 4 + 2 * entry.size
  for (let at = 0; at < 1_100; at++) history.add(changeAt(at), 3 * size)
  expect([history.base, history.after(1_097), history.after(1_100)]).toEqual([1_097, changeAt(1_097), undefined])
  history.trim(3 * size - 1)
  expect(history.base).toBe(1_098)
})

it('a map value is frozen and shared between reads, unless it contains bytes', () => {
  const plain = entryOf({ list: [null, Number.NaN] })
  const withBytes = entryOf({ bytes: bytes(2), last: 1 })
  expect([plain.value, withBytes.value]).toEqual([{ list: [null, Number.NaN] }, { bytes: bytes(2), last: 1 }])
  expect([plain.value === plain.value, Object.isFrozen((plain.value as any).list)]).toEqual([true, true])
  expect(withBytes.value === withBytes.value).toBe(false)
})

it.each([0, 1, 256, 257])('MapEntry keeps its own copy of a %i-byte value', (size) => {
  const given = bytes(size)
  const entry = new MapEntry({ name: 'm', number: 0 }, entryOf(1), given)
  given.fill(0)
  entry.bytes.fill(0)
  expect([entry.bytes, entry.size]).toEqual([bytes(size), 3 + size])
})

it('storing undefined or a Set in a replicated map fails with an error that names the map and suggests a fix', () => {
  const refusal = (message: RegExp) =>
    expect.objectContaining({ code: 'RAFT_INVALID_OPTION', message: expect.stringMatching(message) })
  expect(() => entryOf(undefined)).toThrow(refusal(/map 'm'.*delete the key/))
  expect(() => entryOf(new Set())).toThrow(refusal(/map 'm'.*store a number/))
})
