// From state version 5, names and keys come free again, and the library's own records have reserved space.
import { describe, expect, it, onTestFinished } from 'vitest'
import { versionRequest } from '../../../../src/cluster/state/cluster-state.js'
import { EXCLUDED_MAP } from '../../../../src/cluster/state/excluded.js'
import { MAP_LIMITS } from '../../../../src/cluster/state/maps/limits.js'
import { CRON_LOCK_PREFIX, CRON_MAP, RESERVE, SESSION_MAP_NAMES } from '../../../../src/cluster/state/reserved.js'
import { STAGING_MAP } from '../../../../src/cluster/state/staged-jobs.js'
import { bytes, StateReplica } from './state-replica.js'

class Replica extends StateReplica {
  #ticket = 0

  set(map: string, more: object = {}): any {
    return this.send('maps', { type: 'set', map, key: 'k', value: bytes(1), ...more })
  }

  /** Sets and deletes a key, and returns the version of the set. */
  use(map: string): number {
    const { version } = this.set(map)
    this.send('maps', { type: 'delete', map, key: 'k' })
    return version
  }

  claim(key: string, more: object = {}): string {
    return this.send('orders', { type: 'claim', key, ticket: ++this.#ticket, by: 'a', forMs: 100, ...more }).type
  }

  run(key: string, more: object = {}): string {
    const type = this.claim(key, more)
    this.send('orders', { type: 'finish', key, ticket: this.#ticket, isDone: true })
    return type
  }

  lock(lock: string): string {
    return this.send('locks', { type: 'ask', lock, ticket: ++this.#ticket, waits: true }).type
  }

  items(name: string): number | undefined {
    return this.state.usage().find((usage) => usage.name === name)?.items
  }
}

function lower(limits: object, smaller: object): void {
  const real = { ...limits }
  Object.assign(limits, smaller)
  onTestFinished(() => void Object.assign(limits, real))
}

const FULL = { type: 'full', limit: 'maps' }

describe('map names', () => {
  it('an emptied map keeps its name under state version 4, and frees it under version 5', () => {
    lower(MAP_LIMITS, { maps: 2 })
    const replica = new Replica(4)
    for (const map of ['a', 'b']) replica.use(map)
    expect([replica.set('c'), replica.items('mapNames')]).toEqual([FULL, 2])
    replica.version = 5
    expect([replica.set('c').type, replica.set('d').type, replica.set('a')]).toEqual(['changed', 'changed', FULL])
  })

  it('with all map names taken, session stores get a bounded number more from state version 5', async () => {
    lower(MAP_LIMITS, { maps: 1 })
    const replica = new Replica(4)
    const logIn = (map: string): string => replica.set(map, { budget: 'sessions' }).type
    const { version } = replica.set('a')
    expect(logIn('sessions')).toBe('full')
    replica.version = 5
    const answers = Array.from({ length: SESSION_MAP_NAMES + 1 }, (_, at) => logIn(`sessions ${at}`))
    expect(answers).toEqual([...Array(SESSION_MAP_NAMES).fill('changed'), 'full'])
    await replica.restart()
    expect([replica.set('a', { ifVersion: version }).type, replica.set('b')]).toEqual(['changed', FULL])
  })

  it('a map that was dropped and created again never repeats a version, even after a restart', async () => {
    lower(MAP_LIMITS, { maps: 1 })
    const replica = new Replica(5)
    const first = replica.use('a')
    replica.use('b')
    await replica.restart()
    expect(replica.set('a').version).toBe(5)
    expect(replica.set('a', { ifVersion: first })).toEqual({ type: 'other' })
  })

  it('a new map replaces the empty map with the lowest version', () => {
    lower(MAP_LIMITS, { maps: 3 })
    const replica = new Replica(5)
    replica.set('held')
    for (const map of ['busy', 'busy', 'idle', 'new']) replica.use(map)
    expect(['held', 'busy', 'idle'].map((map) => replica.state.parts.maps.table(map)?.version)).toEqual([
      1,
      4,
      undefined,
    ])
  })

  it('a write that fills an empty map and creates another is refused as a whole if only one name is free', () => {
    lower(MAP_LIMITS, { maps: 2 })
    const replica = new Replica(5)
    replica.set('held')
    replica.use('empty')
    const changes = ['empty', 'new'].map((map) => ({ type: 'set', map, key: 'k', value: bytes(1) }))
    expect(replica.send('writes', { type: 'write', changes, jobs: [] })).toEqual({ type: 'mapsFull', limit: 'maps' })
  })

  it('after a cluster is re-created from a backup, a dropped map continues far ahead of its old versions', () => {
    lower(MAP_LIMITS, { maps: 2 })
    const replica = new Replica(5)
    for (const map of ['a', 'b', 'c']) replica.use(map)
    replica.hello('c', { foundingId: 'other' })
    expect(replica.state.parts.maps.floor).toBe(replica.now * 1_000)
  })
})

describe('the digest', () => {
  it.each([
    ['the name of an empty map', (replica: Replica, name: string) => replica.use(name)],
    ['the id of a process', (replica: Replica, name: string) => replica.hello(name)],
  ])('the digest covers %s from state version 5 only', (_, act) => {
    const digestOf = (version: number, name: string): string => {
      const replica = new Replica(version)
      act(replica, name)
      return replica.state.digest()
    }
    expect([4, 5].map((version) => digestOf(version, 'x') === digestOf(version, 'y'))).toEqual([true, false])
  })

  it('a snapshot taken between the upgrade to state version 5 and its first command restores the same digest', async () => {
    const replica = new Replica(4)
    const before = replica.state.digest()
    replica.version = 5
    await replica.restart()
    expect(replica.state.digest()).toBe(before)
  })
})

describe('once keys', () => {
  it('expired once keys make way for a map write when the memory is full', () => {
    const replica = new Replica(5)
    replica.limits = { memoryBytes: 30_000 }
    for (let at = 0; replica.run(`event ${at}`) === 'claimed'; at++);
    const large = { value: bytes(10_000) }
    expect(replica.set('m', large)).toEqual({ type: 'full', limit: 'memory' })
    replica.now += 100
    expect(replica.set('m', large).type).toBe('changed')
  })

  it('an expired once key stays readable while there is space', () => {
    const replica = new Replica(5)
    replica.run('report')
    replica.advance(1_000)
    expect(replica.state.parts.orders.get('report')?.outcome).toBe('done')
  })

  it('deleting once keys spares running jobs, newer jobs, other prefixes and requests for a version', () => {
    const replica = new Replica(5)
    const request = versionRequest(5).key
    for (const key of ['v old', 'other', request]) replica.run(key, { forMs: 1e9 })
    replica.claim('v running')
    replica.advance(1)
    replica.run('v new', { forMs: 1e9 })
    replica.advance(49)
    expect(replica.send('orders', { type: 'delete', prefix: 'v', olderThanMs: 50 }).count).toBe(1)
    expect(replica.state.parts.orders.save().map(({ key }) => key)).toEqual(['other', request, 'v running', 'v new'])
  })
})

describe("the library's own records", () => {
  const attempts = (replica: Replica): string[] => [
    replica.set(CRON_MAP, { key: `task ${replica.now++}`, ifVersion: 0 }).type,
    replica.lock(`${CRON_LOCK_PREFIX}${replica.now}`),
    replica.claim(`cleanup:${replica.now}`, { isReserved: true, forMs: 1e9 }),
  ]

  it("the library's records pass full budgets from state version 5, and the application's don't", () => {
    lower(MAP_LIMITS, { maps: 1 })
    const replica = new Replica(4)
    replica.set('held')
    replica.limits = { memoryBytes: 1, mapBytes: 1 }
    const others = (): string[] => [replica.set(EXCLUDED_MAP).type, replica.claim(versionRequest(6).key)]
    expect([...attempts(replica), ...others()]).toEqual(['full', 'full', 'full', 'full', 'full'])
    replica.version = 5
    expect([...attempts(replica), ...others()]).toEqual(['changed', 'held', 'claimed', 'changed', 'claimed'])
    const own = [replica.set('held', { key: 'more' }).type, replica.lock('l'), replica.claim('event')]
    expect([...own, replica.set(STAGING_MAP).type]).toEqual(['full', 'full', 'full', 'full'])
    replica.limits = {}
    expect(replica.set(STAGING_MAP).type).toBe('changed')
  })

  it("cron's records are refused beyond their reserve when the budgets are full, also after a restart", async () => {
    lower(RESERVE, { items: 1 })
    const replica = new Replica(5)
    replica.limits = { memoryBytes: 1 }
    expect(replica.set(CRON_MAP, { value: bytes(RESERVE.mapBytes) }).type).toBe('full')
    expect(attempts(replica)).toEqual(['changed', 'held', 'claimed'])
    await replica.restart()
    expect(attempts(replica)).toEqual(['full', 'full', 'full'])
  })

  it("a write to cron's map isn't refused while disk space is short", () => {
    const { state } = new Replica(5)
    const adds = (map: string): boolean => state.addsData(['maps', 1, { type: 'set', map, key: 'k', value: bytes(1) }])
    expect([CRON_MAP, STAGING_MAP, 'm'].map(adds)).toEqual([false, true, true])
  })
})
