// Compares the replicated maps with a simple model: same results, changes and expirations, also on a node restored from
// a snapshot.
// @module-tag slow
import * as fc from 'fast-check'
import { testStateMachine } from 'helios-raft/testing'
import { expect, test } from 'vitest'
import { msgpackCodec } from '../../../../src/index.js'
import { type ClusterCommand, ClusterState } from '../../../../src/cluster/state/cluster-state.js'
import { MAX_EXPIRIES_PER_ENTRY } from '../../../../src/cluster/state/maps/limits.js'
import { type MapAnswer, type MapCommand, Maps } from '../../../../src/cluster/state/maps/maps.js'
import { DEFAULT_LIMITS } from '../../../../src/cluster/state/budgets.js'
import type { PartContext } from '../../../../src/cluster/state/part.js'
import { SEED } from '../../../support/seed.js'
import { contractState, withNewerCommand } from './contract-state.js'
import { bySize } from '../../../support/test-size.js'

const MAPS = ['settings', 'presence']
const PROCESSES = [1, 2]

type Step =
  | { readonly type: 'command'; readonly command: MapCommand; readonly process: number }
  | { readonly type: 'gone'; readonly process: number }

interface PlainEntry {
  readonly value: number
  readonly version: number
  readonly endsAt: number
  readonly owner: number
}

/** An unoptimized reference model of the maps. */
class PlainMaps {
  readonly entries = new Map<string, Map<string, PlainEntry>>(MAPS.map((map) => [map, new Map()]))
  readonly versions = new Map(MAPS.map((map) => [map, 0]))
  readonly changes: string[] = []

  step(step: Step, now: number): MapAnswer | null {
    this.endAll(({ endsAt }) => endsAt !== 0 && endsAt <= now)
    if (step.type === 'gone') {
      this.endAll(({ owner }) => owner === step.process, 'byMap')
      return null
    }
    const { map, key, ifVersion, ...command } = step.command
    const entries = this.entries.get(map) as Map<string, PlainEntry>
    const before = entries.get(key)
    if (ifVersion !== undefined && ifVersion !== (before?.version ?? 0)) return { type: 'other' }
    if (command.type === 'delete') {
      if (before === undefined) return { type: 'other' }
      entries.delete(key)
      return { type: 'changed', version: this.count('delete', map, key) }
    }
    const version = this.count('set', map, key)
    const own = {
      endsAt: command.ttlMs === undefined ? 0 : now + command.ttlMs,
      owner: command.whileAlive ? step.process : 0,
    }
    const kept = { endsAt: before?.endsAt ?? 0, owner: before?.owner ?? 0 }
    entries.set(key, { value: command.value[0] ?? 0, version, ...(command.keepsEnd ? kept : own) })
    return { type: 'changed', version }
  }

  endAll(isDue: (entry: PlainEntry) => boolean, order: 'byTime' | 'byMap' = 'byTime'): void {
    const due = MAPS.flatMap((map, at) =>
      [...(this.entries.get(map) ?? [])]
        .filter(([, entry]) => isDue(entry))
        .map(([key, entry]) => ({ map, at, key, entry })),
    )
    due.sort((one, other) => {
      const byTime = one.entry.endsAt - other.entry.endsAt
      const byMap = this.madeAt(one.map) - this.madeAt(other.map)
      const byVersion = one.entry.version - other.entry.version
      return order === 'byTime' ? byTime || byVersion || byMap : byMap || byVersion
    })
    for (const { map, key } of due) {
      this.entries.get(map)?.delete(key)
      this.count('expire', map, key)
    }
  }

  count(type: string, map: string, key: string): number {
    const version = (this.versions.get(map) ?? 0) + 1
    this.versions.set(map, version)
    this.changes.push(`${map} ${version} ${type} ${key}`)
    return version
  }

  madeAt(map: string): number {
    return this.changes.findIndex((change) => change.startsWith(map))
  }
}

const versions = fc.option(fc.integer({ min: 0, max: 6 }), { nil: undefined })
const places = { map: fc.constantFrom(...MAPS), key: fc.constantFrom('a', 'b', 'c'), ifVersion: versions }
const commands: fc.Arbitrary<MapCommand> = fc.oneof(
  { arbitrary: fc.record({ type: fc.constant('delete' as const), ...places }), weight: 1 },
  {
    arbitrary: fc.record({
      type: fc.constant('set' as const),
      ...places,
      value: fc.uint8Array({ minLength: 1, maxLength: 1, max: 127 }),
      ttlMs: fc.option(fc.integer({ min: 1, max: 30 }), { nil: undefined }),
      whileAlive: fc.option(fc.constant(true as const), { nil: undefined }),
      keepsEnd: fc.option(fc.constant(true as const), { nil: undefined, freq: 5 }),
    }),
    weight: 4,
  },
) as fc.Arbitrary<MapCommand>
const steps: fc.Arbitrary<Step> = fc.oneof(
  {
    arbitrary: fc.record({
      type: fc.constant('command' as const),
      command: commands,
      process: fc.constantFrom(...PROCESSES),
    }),
    weight: 9,
  },
  { arbitrary: fc.record({ type: fc.constant('gone' as const), process: fc.constantFrom(...PROCESSES) }), weight: 1 },
)

function contextAt(timestamp: number): PartContext {
  return {
    index: timestamp,
    term: 1,
    timestamp,
    version: 1,
    nextToken: () => 0,
    limits: DEFAULT_LIMITS,
    fitsInMemory: () => true,
  }
}

function step(maps: Maps, given: Step, now: number): MapAnswer | null {
  maps.takeDue(contextAt(now))
  if (given.type === 'command') return maps.apply(given.command, given.process, contextAt(now))
  maps.processEnded(given.process)
  return null
}

/** Copies the maps through a snapshot, as another node would receive them. */
function copyOf(maps: Maps): Maps {
  const copy = new Maps(() => {})
  for (const record of maps.save()) copy.load(msgpackCodec.decode(msgpackCodec.encode(record)) as object)
  return copy
}

function entriesOf(maps: Maps): unknown {
  return MAPS.map((map) =>
    [...(maps.table(map)?.entries.values() ?? [])].map(({ key, value, version, endsAt, owner }) => {
      return [key, value, version, endsAt, owner]
    }),
  )
}

function changesOf(maps: Maps, map: string, from: number): readonly string[] {
  const table = maps.table(map)
  const all: string[] = []
  for (let version = from; ; version++) {
    const change = table?.history.after(version)
    if (change === undefined) return all
    all.push(`${map} ${version + 1} ${change.type} ${change.key}`)
  }
}

test('replicated maps behave like a simple reference model under random commands, including after a snapshot restore', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(steps, fc.nat({ max: 20 })), { maxLength: 40 }),
      fc.nat({ max: 40 }),
      (all, copiedAt) => {
        const plain = new PlainMaps()
        const maps = new Maps(() => {})
        let copy = copyOf(maps)
        let now = 1_000
        for (const [at, [given, passed]] of all.entries()) {
          now += passed
          if (at === copiedAt) copy = copyOf(maps)
          const answer = step(maps, given, now)
          expect(answer).toEqual(plain.step(given, now))
          expect(step(copy, given, now)).toEqual(answer)
        }
        expect(entriesOf(maps)).toEqual(
          MAPS.map((map) => {
            return [...(plain.entries.get(map) ?? [])].map(([key, { value, version, endsAt, owner }]) => [
              key,
              value,
              version,
              endsAt,
              owner,
            ])
          }),
        )
        expect(entriesOf(copy)).toEqual(entriesOf(maps))
        expect(copy.digest).toBe(maps.digest)
        expect([...copy.save()]).toEqual([...maps.save()])
        for (const map of MAPS) {
          expect(changesOf(maps, map, 0)).toEqual(plain.changes.filter((change) => change.startsWith(map)))
          const { base } = copy.table(map)?.history ?? { base: 0 }
          expect(changesOf(copy, map, base)).toEqual(changesOf(maps, map, base))
        }
      },
    ),
    { numRuns: bySize({ quick: 40, full: 200 }) },
  )
})

const ofMaps: fc.Arbitrary<ClusterCommand> = fc.oneof(
  { arbitrary: fc.tuple(fc.constant('maps' as const), fc.constantFrom(1, 2), commands), weight: 9 },
  { arbitrary: fc.constant<ClusterCommand>(['tick']), weight: 1 },
  { arbitrary: fc.constant<ClusterCommand>(['processes', { type: 'bye', process: 1 }]), weight: 1 },
)
void testStateMachine(
  contractState,
  { command: withNewerCommand(ofMaps), seed: SEED, numRuns: bySize({ quick: 10, full: 50 }) },
  test,
)

test('keys that expire simultaneously are removed in batches, in the same order on every node', () => {
  const maps = new Maps(() => {})
  const count = 2 * MAX_EXPIRIES_PER_ENTRY + 1
  for (let at = 0; at < count; at++) {
    const key = `key ${(at * 7_919) % count}`
    maps.apply({ type: 'set', map: 'cache', key, value: msgpackCodec.encode(at), ttlMs: 50 }, 1, contextAt(100))
  }
  const copy = copyOf(maps)
  const left: (number | undefined)[] = []
  for (let now = 149; maps.nextDue() !== null; now++) {
    for (const each of [maps, copy]) each.takeDue(contextAt(now))
    left.push(maps.table('cache')?.entries.size)
    expect(copy.digest).toBe(maps.digest)
  }
  expect(left).toEqual([count, count - MAX_EXPIRIES_PER_ENTRY, 1, 0])
  expect(changesOf(copy, 'cache', count)).toEqual(changesOf(maps, 'cache', count))
})

test('a malformed map command changes nothing and does not throw', () => {
  const maps = new Maps(() => {})
  const value = Uint8Array.of(1)
  const broken = [
    {},
    { type: 'set', map: 'm', key: 'k' },
    { type: 'set', map: 'm', key: 'k', value: 'text' },
    { type: 'set', map: 7, key: 'k', value },
    { type: 'set', map: 'm', value },
    { type: 'set', map: 'm', key: 'k', value, ttlMs: 'soon' },
    { type: 'delete' },
  ]
  for (const command of broken) {
    expect(maps.apply(command as unknown as MapCommand, 1, contextAt(1))).toEqual({ type: 'other' })
  }
  expect(maps.digest).toBe(new Maps(() => {}).digest)
})

test('after a restore from backup, map version numbers jump ahead so that versions issued by the old cluster are not reused', () => {
  const state = new ClusterState()
  let index = 0
  const apply = (command: ClusterCommand) =>
    state.apply(command, { index: ++index, term: 1, timestamp: 1_700_000_000_000 })
  const hello = (foundingId: string, after: number) =>
    apply(['processes', { type: 'hello', id: 'a', after, aliveMs: 10_000, foundingId }])
  const set = (process: number) =>
    apply(['maps', process, { type: 'set', map: 'settings', key: 'k', value: msgpackCodec.encode(1) }])
  hello('first', 0)
  expect([set(1), set(1)]).toMatchObject([{ version: 1 }, { version: 2 }])
  hello('first', 1)
  expect(set(2)).toMatchObject({ version: 3 })
  hello('second', 2)
  expect(set(3)).toMatchObject({ version: 1_700_000_000_000_001 })
  const { history } = state.parts.maps.table('settings') ?? { history: { base: 0 } }
  expect(history.base).toBe(1_700_000_000_000_000)
})
