// Runs the samples for the replicated Level database: the one in its guide, and those in examples/guides/level.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { consoleLogger, MemoryNetwork, type RaftNode } from 'helios-raft'
import { LevelError, LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { type Cluster, openCluster, type RoleHandle } from 'helios-raft/cluster'
import { Level } from 'level'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import { importExample } from './guide-examples.js'
import { cleanUp, clusterSamplesOf, killOnCleanUp, root } from './samples.js'

const PAGE = 'docs/how-to/keep-the-state-on-disk.md'
const BYTES = { keyEncoding: 'buffer', valueEncoding: 'buffer' }

type Shop = ReplicatedLevel<string, unknown>
type PlaceOrder = (db: Shop, order: { id: number; item: string }) => Promise<void>
type LevelClass = new (location: string, options: object) => Shop

interface Samples {
  'bare.mjs': { openShop: (options: object) => Promise<{ node: RaftNode; db: Shop }> }
  'orders.mjs': { restock: (db: Shop, item: string, count: number) => Promise<number>; placeOrder: PlaceOrder }
  'retry.mjs': { placeOrderWithRetries: PlaceOrder }
  'mirror.mjs': { mirror: (db: Shop, copy: Map<string, unknown>, signal: AbortSignal) => Promise<void> }
  'stock.mjs': { Stock: typeof LevelState; take: (cluster: Cluster, item: string, count: number) => Promise<unknown> }
  'one-process.mjs': { inOneProcess: (cluster: Cluster, name: string, open: (Level: LevelClass) => void) => RoleHandle }
  'import.mjs': { importLevel: (folder: string, db: Shop, report: (line: string) => void) => Promise<void> }
}

const sample = async <Name extends keyof Samples>(name: Name) => (await importExample(`level/${name}`)) as Samples[Name]

afterEach(cleanUp)

async function openShop(state = new LevelState()): Promise<{ cluster: Cluster; db: Shop }> {
  const cluster = await openCluster({
    id: 'a',
    directory: tempDirectory(),
    transport: new MemoryNetwork().transport('a'),
    states: { data: state },
    aliveMs: 60_000,
    node: { logger: consoleLogger('error') },
  })
  onTestFinished(() => cluster.close())
  await cluster.node.ready()
  return { cluster, db: new ReplicatedLevel(cluster.state('data'), 'shop', { valueEncoding: 'json' }) }
}

/** Creates a LevelDB of several batches, with a sublevel and bytes that are not UTF-8. */
async function oldDatabase(): Promise<{ folder: string; entries: [Buffer, Buffer][] }> {
  const folder = tempDirectory()
  const old = new Level<Buffer, Buffer>(folder, BYTES)
  await old.sublevel<string, object>('users', { valueEncoding: 'json' }).put('ann', { age: 30 })
  await old.put(Buffer.from([0]), Buffer.alloc(0))
  await old.put(Buffer.from('large'), Buffer.alloc(900_000, 0xc3))
  for (let at = 0; at < 20; at++) await old.put(Buffer.from([0xff, 0, at]), Buffer.alloc(100_000, 0x80 + at))
  const entries = await old.iterator().all()
  await old.close()
  return { folder, entries }
}

describe('the guide to the replicated Level database', () => {
  it('when shop.mjs runs as three processes, the last one to write lists the keys of all three', async () => {
    const args = [join(root, 'dist/cli/cli-main.js'), 'try', 'shop.mjs']
    const child = spawn(process.execPath, args, { cwd: clusterSamplesOf(PAGE), stdio: ['pipe', 'pipe', 'ignore'] })
    killOnCleanUp(child)
    const closed = once(child, 'close')
    const listed: Record<string, number> = {}
    for await (const line of createInterface({ input: child.stdout })) {
      const [, id] = /^([abc]) \| bolts\/[abc] 20$/.exec(line) ?? []
      if (id === undefined || child.stdin.writableEnded) continue
      listed[id] = (listed[id] ?? 0) + 1
      if (listed[id] === 3) child.stdin.end('quit\n')
    }
    expect([Object.values(listed), (await closed)[0]]).toEqual([expect.arrayContaining([3]), 0])
  }, 270_000)

  it('bare.mjs keeps a value across a restart of its node', async () => {
    const { openShop: openBare } = await sample('bare.mjs')
    const directory = tempDirectory()
    for (const starts of [1, 2]) {
      const transport = new MemoryNetwork().transport('a')
      const { node, db } = await openBare({ id: 'a', bootstrap: [{ id: 'a', address: 'a' }], transport, directory })
      expect(await db.update('starts', (count = 0) => Number(count) + 1)).toBe(starts)
      await db.close()
      await node.stop()
    }
  })

  it('orders.mjs sells no more than the stock to concurrent buyers', async () => {
    const { restock, placeOrder } = await sample('orders.mjs')
    const { db } = await openShop()
    await Promise.all([restock(db, 'bolts', 1), restock(db, 'bolts', 2)])
    const ends = await Promise.allSettled([1, 2, 3, 4, 5].map((id) => placeOrder(db, { id, item: 'bolts' })))
    const reasons = ends.flatMap((end) => (end.status === 'rejected' ? [String(end.reason)] : []))
    expect(reasons).toEqual(['Error: bolts are sold out', 'Error: bolts are sold out'])
    expect(await db.values().all()).toEqual([{ item: 'bolts' }, { item: 'bolts' }, { item: 'bolts' }, 0])
  })

  it('retry.mjs places an order once when the first attempt was applied but reported an unknown outcome', async () => {
    const { placeOrderWithRetries } = await sample('retry.mjs')
    const { db } = await openShop()
    await db.put('stock/bolts', 3)
    const transact = db.transact.bind(db)
    const attempts = vi.spyOn(db, 'transact').mockImplementationOnce(async (prepare) => {
      await transact(prepare)
      throw new LevelError('LEVEL_CONNECTION_LOST', 'the answer was lost', { outcome: 'unknown' })
    })
    await placeOrderWithRetries(db, { id: 1, item: 'bolts' })
    expect([attempts.mock.calls.length, await db.get('stock/bolts')]).toEqual([2, 2])
  })

  it('mirror.mjs copies puts and deletions, and reloads all data after a gap in the change feed', async () => {
    const state = new LevelState({ feedBytes: 0 })
    const { mirror } = await sample('mirror.mjs')
    const { cluster } = await openShop(state)
    const db: Shop = new ReplicatedLevel(cluster.state('data'), 'shop', { valueEncoding: 'json', retentionBytes: 0 })
    await db.put('old', 1)
    // Cause a gap: write twice after the mirror's first snapshot and before it subscribes to the change feed, which
    // retains only the second write.
    const changes = db.changes.bind(db)
    vi.spyOn(db, 'changes').mockImplementationOnce(async function* (options) {
      await db.del('old')
      await db.put('missed', 2)
      yield* changes(options)
    })
    const copy = new Map<string, unknown>()
    const stop = new AbortController()
    const following = mirror(db, copy, stop.signal)
    await poll(() => copy.has('missed'))
    expect([[...copy], state.stats().feedGaps]).toEqual([[['missed', 2]], 1])
    await db.batch().del('missed').put('new', 3).write()
    await poll(() => copy.has('new'))
    stop.abort()
    await following
    expect([[...copy], state.stats().openViews]).toEqual([[['new', 3]], 0])
  })

  it('mirror.mjs continues after its last cursor, without reloading, when its feed has lost the connection', async () => {
    const { mirror } = await sample('mirror.mjs')
    const { db } = await openShop()
    const changes = db.changes.bind(db)
    const snapshots = vi.spyOn(db, 'snapshot')
    vi.spyOn(db, 'changes').mockImplementationOnce(async function* (options) {
      await db.put('seen', 1)
      yield (await changes(options).next()).value!
      await db.put('during the outage', 2)
      throw new LevelError('LEVEL_CONNECTION_LOST', 'cut off', { retryable: true })
    })
    const copy = new Map<string, unknown>()
    const stop = new AbortController()
    const following = mirror(db, copy, stop.signal)
    await poll(() => copy.has('during the outage'))
    stop.abort()
    await following
    expect([copy.size, snapshots.mock.calls.length]).toEqual([2, 1])
  })

  it('mirror.mjs accepts a database that is still opening', async () => {
    const { mirror } = await sample('mirror.mjs')
    const { cluster, db } = await openShop()
    await db.put('old', 1)
    const copy = new Map<string, unknown>()
    const stop = new AbortController()
    const following = mirror(new ReplicatedLevel(cluster.state('data'), 'shop'), copy, stop.signal)
    stop.abort()
    await following
    expect([...copy.keys()]).toEqual(['old'])
  })

  it('the commands of stock.mjs reduce a stock count that is readable through a ReplicatedLevel, and refuse an excessive or invalid amount', async () => {
    const { Stock, take } = await sample('stock.mjs')
    const { cluster, db } = await openShop(new Stock())
    await db.put('stock/bolts', 3)
    expect([await take(cluster, 'bolts', 2), await take(cluster, 'bolts', 2)]).toEqual([
      { taken: true },
      { taken: false },
    ])
    await expect(take(cluster, 'bolts', -1)).rejects.toThrow('give an item and a count')
    expect(await db.get('stock/bolts')).toBe(1)
  })

  it("one-process.mjs closes its database when the process gives up its leader role, and the role's next holder finds the data", async () => {
    const { inOneProcess } = await sample('one-process.mjs')
    const { cluster } = await openShop()
    const opened: Shop[] = []
    const open = (RoleLevel: LevelClass): void => void opened.push(new RoleLevel('index', { valueEncoding: 'json' }))
    const role = inOneProcess(cluster, 'search', open)
    const first = await poll(() => opened[0])
    await first.put('words', ['bolt'])
    await role.stop()
    await expect(first.put('words', [])).rejects.toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' })
    inOneProcess(cluster, 'search', open)
    expect(await (await poll(() => opened[1])).get('words')).toEqual(['bolt'])
  })

  it('import.mjs continues after an interruption, and keeps sublevels and binary keys and values', async () => {
    const { importLevel } = await sample('import.mjs')
    const { folder, entries } = await oldDatabase()
    const { db } = await openShop()
    const interrupt = (): never => {
      throw new Error('interrupted')
    }
    await expect(importLevel(folder, db, interrupt)).rejects.toThrow('interrupted')
    const lines: string[] = []
    await importLevel(folder, db, (line) => lines.push(line))
    expect(lines.slice(-2)).toEqual(['copied 21 entries', 'verified 23 entries'])
    const copies = await db.iterator<Buffer, Buffer>(BYTES).all()
    expect(Buffer.concat(copies.flat()).equals(Buffer.concat(entries.flat()))).toBe(true)
    expect(await db.sublevel('users', { valueEncoding: 'json' }).get('ann')).toEqual({ age: 30 })
  })

  it('import.mjs fails its verification if the target database already held a key that the source lacks', async () => {
    const { importLevel } = await sample('import.mjs')
    const { folder } = await oldDatabase()
    const { db } = await openShop()
    await db.put('stray', 1)
    await expect(importLevel(folder, db, () => {})).rejects.toThrow('entry 1 differs')
  })
})
