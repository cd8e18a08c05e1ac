// Watching a replicated map delivers every change exactly once and in order, whatever happens to the watching node.
import { describe, expect, it, onTestFinished } from 'vitest'
import { RaftError, restoreBackup } from '../../../../src/index.js'
import type { Change, ReplicatedMap } from '../../../../src/cluster/index.js'
import { MAP_LIMITS } from '../../../../src/cluster/state/maps/limits.js'
import { MapProcesses } from '../../../support/map-processes.js'
import { EngineCluster } from '../engine-cluster.js'

/** Reads the next `count` changes and returns them in compact form. */
async function next(changes: AsyncIterable<Change<unknown>>, count: number): Promise<unknown[]> {
  const iterator = changes[Symbol.asyncIterator]()
  const all: unknown[] = []
  for (let at = 0; at < count; at++) {
    const { done, value } = await iterator.next()
    if (done === true) return [...all, 'end']
    all.push(
      value.type === 'reset' ? ['reset', ...value.entries] : [value.type, value.key, value.previous, value.value],
    )
  }
  return all
}

/** Applies a change to a watcher's local copy of the map. */
function follow<V>(copy: Map<string, V>, change: Change<V>): void {
  if (change.type === 'set') copy.set(change.key, change.value as V)
  else if (change.type === 'reset') {
    copy.clear()
    for (const [key, value] of change.entries) copy.set(key, value)
  } else copy.delete(change.key)
}

async function one(options: object = {}) {
  const processes = new MapProcesses(['a'])
  const [process] = await processes.startAll(options)
  if (process === undefined) throw new Error('there is one')
  return { processes, process, ...process, map: process.maps.map<unknown>('settings') }
}

describe('watch', () => {
  it('watch refuses an AbortSignal in place of options', async () => {
    const { map } = await one()
    expect(() => map.watch(AbortSignal.abort() as never)).toThrow('write watch({ signal })')
  })

  it('map.watch yields every change made after it was called, including changes made before iteration starts', async () => {
    const { map } = await one()
    await map.set('early', 1)
    const changes = map.watch()
    await map.set('theme', 'dark')
    await map.set('theme', 'light')
    await map.delete('theme')
    await map.set('short', 1, { ttlMs: 1 })
    expect(await next(changes, 4)).toEqual([
      ['set', 'theme', undefined, 'dark'],
      ['set', 'theme', 'dark', 'light'],
      ['delete', 'theme', 'light', undefined],
      ['set', 'short', undefined, 1],
    ])
    const waiting = next(changes, 1)
    // Log time advances only with new entries.
    while (map.has('short')) await map.set('other', 1)
    expect(await waiting).not.toEqual(['end'])
  })

  it('map.watch can start after a given version and filter by key prefix, and ends on abort, iterator return or cluster close', async () => {
    const { map, engine } = await one()
    const first = (await map.set('a/1', 1)) ?? 0
    await map.set('b/1', 2)
    await map.set('a/2', 3)
    expect(await next(map.watch({ from: 0 }), 3)).toHaveLength(3)
    expect(await next(map.watch({ from: first, prefix: 'a/' }), 1)).toEqual([['set', 'a/2', undefined, 3]])
    const ending = new AbortController()
    const aborted = next(map.watch({ signal: ending.signal }), 1)
    const closed = next(map.watch(), 1)
    const returned = map.watch()[Symbol.asyncIterator]()
    const waiting = returned.next()
    await returned.return?.()
    expect(await waiting).toEqual({ done: true, value: undefined })
    ending.abort()
    expect(await aborted).toEqual(['end'])
    expect(await next(map.watch({ signal: ending.signal, from: 0 }), 1)).toEqual(['end'])
    await engine.close()
    expect(await closed).toEqual(['end'])
  })

  it("a map watcher that falls too far behind gets a 'reset' event with the whole map, followed by later changes", {
    tags: 'slow',
  }, async () => {
    const { map } = await one()
    const slow = [map.watch(), map.watch()]
    const large = 'x'.repeat(900_000)
    for (let at = 0; at < 40; at++) await map.set('large', `${at} ${large}`)
    await map.set('small', 1)
    const copies = await Promise.all(
      slow.map(async (changes) => {
        const iterator = changes[Symbol.asyncIterator]()
        const { value } = await iterator.next()
        return { iterator, reset: value as Extract<Change<unknown>, { type: 'reset' }> }
      }),
    )
    await map.delete('small')
    for (const { iterator, reset } of copies) {
      expect(reset.type).toBe('reset')
      expect([...reset.entries]).toEqual([
        ['large', `39 ${large}`],
        ['small', 1],
      ])
      const entries = reset.entries as Map<string, unknown>
      expect(() => entries.clear()).toThrow(/read-only/)
      expect(() => entries.getOrInsert('added', 1)).toThrow(/read-only/)
      expect(() => entries.getOrInsertComputed('added', () => 1)).toThrow(/read-only/)
      expect(await iterator.next()).toMatchObject({
        value: { type: 'delete', key: 'small', version: reset.version + 1 },
      })
    }
  })

  it("a map watcher with a key prefix gets no 'reset' event even when changes to other keys overflow the map's change history", {
    tags: 'slow',
  }, async () => {
    const { map } = await one()
    const waiting = next(map.watch({ prefix: 'small' }), 1)
    const large = 'x'.repeat(900_000)
    // More than the history holds.
    for (let at = 0; at < 40; at++) await map.set('large', `${at} ${large}`)
    await map.set('small', 1)
    expect(await waiting).toEqual([['set', 'small', undefined, 1]])
  })

  it('a watcher stays consistent, with one reset, when its node installs a snapshot from the leader', {
    tags: 'slow',
  }, async () => {
    const processes = new MapProcesses(['a', 'b', 'c'])
    const all = await processes.startAll({ snapshot: { everyEntries: 20, trailingEntries: 5 } })
    const [away, ...others] = [...all].sort((one, other) => Number(one.node.isLeader) - Number(other.node.isLeader))
    const [writer] = others
    if (away === undefined || writer === undefined) throw new Error('there are three')
    const map = writer.maps.map<number>('counts')
    const watched = away.maps.map<number>('counts')
    const copy = new Map<string, number>()
    const seen: (readonly [string, number])[] = []
    const watching = (async () => {
      for await (const change of watched.watch()) {
        seen.push([change.type, change.version])
        follow(copy, change)
        if (copy.has('the last one')) return
      }
    })()
    await map.set('first', 0)
    await away.node.waitFor(() => watched.has('first'))
    processes.network.partition(
      [away.node.id],
      others.map(({ node }) => node.id),
    )
    // A leader retains its log for a recently active peer, so the number of writes needed depends on the machine.
    const isLeftBehind = (): boolean =>
      others.every(({ node }) => node.status().firstIndex > away.node.status().lastIndex + 1)
    for (let at = 0; at < 100 || !isLeftBehind(); at++) await map.set(`key ${at % 7}`, at)
    await map.delete('first')
    processes.network.heal()
    await away.node.waitFor(() => watched.size === map.size)
    await map.set('the last one', 1)
    await watching
    expect(copy).toEqual(new Map(map))
    const resets = seen.filter(([type]) => type === 'reset')
    expect(resets).toHaveLength(1)
    for (const [at, [type, version]] of seen.entries()) {
      if (at > 0 && type !== 'reset') expect(version).toBe((seen[at - 1]?.[1] ?? 0) + 1)
    }
  })

  it('watch({ from }) resumes at the given version after a process restart', async () => {
    const { processes, process, map } = await one()
    const seen = (await map.set('before', 1)) ?? 0
    await map.set('unseen', 2)
    await processes.stop(process)
    const again = await processes.start('a')
    await again.node.ready()
    const reopened: ReplicatedMap<unknown> = again.maps.map('settings')
    await reopened.set('after', 3)
    expect(await next(reopened.watch({ from: seen }), 2)).toEqual([
      ['set', 'unseen', undefined, 2],
      ['set', 'after', undefined, 3],
    ])
  })

  // Feature pair: maps, restored backup
  it("after a restore from backup, map.watch yields a 'reset' event with the whole map if asked to resume from a version that the backup lacks", async () => {
    const { process, map } = await one()
    await map.set('in the backup', 1)
    const backup: Uint8Array[] = []
    for await (const chunk of process.node.backup()) backup.push(chunk)
    const seen = (await map.set('lost', 2)) ?? 0
    const restored = new MapProcesses(['a'])
    const chunks = (async function* () {
      yield* backup
    })()
    await restoreBackup({ ...restored.storageOf('a'), member: { id: 'a', address: 'a' }, backup: chunks })
    const again = await restored.start('a', { bootstrap: undefined })
    const reopened = again.maps.map<unknown>('settings')
    await reopened.set('another', 3)
    await reopened.set('more', 4)
    expect(reopened.entryOf('more')?.version).toBeGreaterThan(seen)
    expect(await next(reopened.watch({ from: seen }), 1)).toEqual([
      ['reset', ['in the backup', 1], ['another', 3], ['more', 4]],
    ])
  })

  it("map.watch yields a 'reset' event with the whole map if asked to resume from a version higher than the map's current version", async () => {
    const { map } = await one()
    await map.set('key', 1)
    expect(await next(map.watch({ from: 1_000 }), 1)).toEqual([['reset', ['key', 1]]])
  })

  it('map.watch on a partitioned node waits for a quorum instead of resetting when `from` is newer than its local version', {
    tags: 'slow',
  }, async () => {
    const sim = new EngineCluster()
    onTestFinished(() => sim.stop())
    const all = await sim.startAll()
    const { leader } = sim
    const away = all.find((each) => each !== leader) ?? leader
    const map = leader.cluster.map('settings')
    const watched = away.cluster.map('settings')
    const version = (await sim.settled(map.set('key', 1))) ?? 0
    await sim.runUntil(() => watched.has('key'))
    sim.cutOff(away)
    let isTold = false
    const waiting = next(watched.watch({ from: version + 1 }), 1).finally(() => (isTold = true))
    await sim.run(20_000)
    expect(isTold).toBe(false)
    sim.heal(away)
    await sim.settled(map.set('key', 2))
    await sim.settled(map.set('key', 3))
    expect(await sim.settled(waiting)).toEqual([['set', 'key', 2, 3]])
  })

  it('a watch iterator throws the error that stopped the node', async () => {
    const { process, map } = await one()
    const waiting = next(map.watch(), 1)
    const error = new RaftError('RAFT_STOPPED', 'the node failed', { cause: new Error('the disk is gone') })
    process.engine.liveness.end(error)
    await expect(waiting).rejects.toBe(error)
  })
})

describe('a map whose name was freed', () => {
  /** Starts a process that has one map name. `drop` makes another map take it, and free it again. */
  async function withOneName() {
    const { maps: limit } = MAP_LIMITS
    Object.assign(MAP_LIMITS, { maps: 1 })
    onTestFinished(() => void Object.assign(MAP_LIMITS, { maps: limit }))
    const { map, maps } = await one()
    const drop = async (): Promise<void> => {
      await map.delete('k')
      await maps.map('other').set('k', 0)
      await maps.map('other').delete('k')
    }
    await map.set('k', 1)
    return { map, drop }
  }

  it('a handle that read a map before its name was freed reads the new keys', async () => {
    const { map, drop } = await withOneName()
    expect(map.get('k')).toBe(1)
    await drop()
    await map.set('k', 2)
    expect(map.get('k')).toBe(2)
  })

  it("a waiting watcher gets every change, without a reset, while its map's name is freed and taken again", async () => {
    const { map, drop } = await withOneName()
    const changes = next(map.watch(), 2)
    await drop()
    await map.set('k', 2)
    expect(await changes).toEqual([
      ['delete', 'k', 1, undefined],
      ['set', 'k', undefined, 2],
    ])
  })

  it("a watcher that missed changes before its map's name was freed gets a reset, whose version never goes back", async () => {
    const { map, drop } = await withOneName()
    await drop()
    const absent = map.watch({ from: 1 })
    const recreated = map.watch({ from: 1 })
    expect((await absent[Symbol.asyncIterator]().next()).value).toMatchObject({ type: 'reset', version: 2 })
    await map.set('k', 2)
    expect(await next(recreated, 1)).toEqual([['reset', ['k', 2]]])
  })
})
