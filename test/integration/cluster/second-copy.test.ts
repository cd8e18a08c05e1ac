// Objects of one copy of the library, given to another: Next.js gives each route its own copy, and they share one cluster.
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Queue, Worker } from 'bullmq'
import { ClusterAdapterWithHeartbeat } from 'socket.io-adapter'
import { afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { Cluster, ClusterOptions } from 'helios-raft/cluster'
import type { RaftNodeOptions } from 'helios-raft'
import { buildId, type Library, loadCopies } from '../../support/library-copies.js'
import { tempDirectory } from '../../support/temp-directory.js'

const SECOND_COPY = /second copy of helios-raft, of another build: install only one version/
const LARGE = 'x'.repeat(60_000)
const logger = { debug() {}, info() {}, warn() {}, error() {} }

let original: Library
let bundled: Library
let otherBuild: Library

beforeAll(async () => {
  ;({ original, bundled, otherBuild } = await loadCopies())
})

afterEach(() => {
  vi.restoreAllMocks()
})

function diskStorage() {
  return original.walStorage({ directory: tempDirectory('second-copy-') })
}

async function openCluster(options: Partial<ClusterOptions> = {}): Promise<Cluster> {
  const transport = new original.MemoryNetwork().transport('a')
  const storage = options.states === undefined ? original.memoryStorage() : diskStorage()
  const cluster = await original.openCluster({ id: 'a', storage, transport, node: { logger }, ...options })
  onTestFinished(() => cluster.close())
  return cluster
}

async function startNode(options: Pick<RaftNodeOptions, 'stateMachine'> & Partial<RaftNodeOptions>) {
  const transport = new original.MemoryNetwork().transport('a')
  const defaults = { id: 'a', bootstrap: [{ id: 'a', address: 'a' }], transport, logger, ...original.memoryStorage() }
  const node = new original.RaftNode({ ...defaults, ...options } as RaftNodeOptions)
  onTestFinished(() => node.stop())
  await node.start()
  await node.ready()
  return node
}

/** Opens the same database through each of two copies. */
async function openDatabases() {
  const cluster = await openCluster({ states: { data: new original.LevelState() } })
  const own = new original.ReplicatedLevel(cluster.state('data'), 'shop')
  const second = new bundled.ReplicatedLevel(cluster.state('data'), 'shop')
  onTestFinished(() => Promise.all([own.close(), second.close()]).then(() => {}))
  await Promise.all([own.open(), second.open()])
  return { cluster, own, second }
}

function recordWarnings(): readonly string[] {
  const warnings: string[] = []
  vi.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push(String(warning)))
  return warnings
}

describe('a second copy of the same build', () => {
  it('the build id is a digest, and the two copies have different classes', () => {
    expect(buildId()).toMatch(/^[0-9a-f]{16}$/)
    expect(bundled.RaftNode).not.toBe(original.RaftNode)
  })

  it("a second copy's sessionStore keeps a late save from undoing a logout, and doesn't warn", {
    tags: 'slow',
  }, async () => {
    const warnings = recordWarnings()
    const store = bundled.sessionStore(await openCluster())
    const save = promisify<string, object, void>(store.set)
    await save('id', { cookie: {}, user: 1 })
    await promisify(store.destroy)('id')
    await save('id', { cookie: {}, user: 1, views: 2 })
    expect(await promisify(store.get)('id')).toBeNull()
    expect(warnings).toEqual([])
  })

  it("a second copy's keyvStore evicts its oldest entries, and makes fresh reads", async () => {
    const cluster = await openCluster({ limits: { cacheBytes: 2 ** 20 } })
    const cache = bundled.keyvStore(cluster.map('pages'), { evict: true })
    for (let page = 0; page < 30; page++) await cache.set(`page-${page}`, LARGE)
    expect([await cache.has('page-0'), await cache.has('page-29')]).toEqual([false, true])
  })

  it('the rateLimitStores of two copies count against one limit', async () => {
    const cluster = await openCluster()
    const allowed: boolean[] = []
    for (const copy of [original, bundled, original, bundled]) {
      const answer = await copy.rateLimitStore(cluster, 'logins').take('ada', { limit: 3, windowMs: 3_600_000 })
      allowed.push(answer.allowed)
    }
    expect(allowed).toEqual([true, true, true, false])
  })

  it("a cron run that a second copy's runCoordinator has claimed still starts when the cluster begins to close", async () => {
    const cluster = await openCluster()
    const once = cluster.once.bind(cluster)
    vi.spyOn(cluster, 'once').mockImplementation((...values) => {
      void cluster.close()
      return once(...values)
    })
    const coordinator = bundled.runCoordinator(cluster, { tasks: () => new Map() })
    const key = `report:${new Date().toISOString()}`
    expect(await coordinator.shouldRun(key, 60_000)).toBe(true)
    coordinator.onComplete(key)
  })

  it("a BullMQ worker on a second copy's backend runs a job that was added through the first copy", async () => {
    const cluster = await openCluster()
    const options = { connection: {} }
    const queue = new Queue('sums', options, original.bullmqBackend(cluster))
    const worker = new Worker('sums', async ({ data }) => data.a + data.b, options, bundled.bullmqBackend(cluster))
    const completed = new Promise((resolve) => worker.on('completed', (_, result) => resolve(result)))
    await queue.add('sum', { a: 1, b: 2 })
    expect(await completed).toBe(3)
    await Promise.all([worker.close(), queue.close()])
  })

  it("a second copy's ReplicatedLevel reads plain, expiring and large values", { tags: 'slow' }, async () => {
    const { own, second } = await openDatabases()
    const huge = 'y'.repeat(3 * 2 ** 20)
    await own.put('plain', LARGE)
    await own.put('expiring', 'soon', { ttlMs: 3_600_000 })
    await second.put('huge', huge)
    await second.update('expiring', (value) => `${value}er`)
    expect(await second.getMany(['plain', 'expiring'])).toEqual([LARGE, 'sooner'])
    expect((await second.values().all()).map(({ length }) => length)).toEqual([6, huge.length, LARGE.length])
  })

  it("a read snapshot of one copy's ReplicatedLevel is a condition for the other's write", {
    tags: 'slow',
  }, async () => {
    const { own, second } = await openDatabases()
    const snapshot = own.snapshot({ track: true })
    await second.get('stock', { snapshot })
    await own.put('stock', '1')
    const refused = await second.put('stock', '2', { ifUnchanged: snapshot }).catch((error: unknown) => error)
    expect(refused).toMatchObject({ code: 'LEVEL_CONFLICT' })
    await snapshot.close()
  })

  it('the change feeds of two copies on one database both get every change', { tags: 'slow' }, async () => {
    const { own, second } = await openDatabases()
    const snapshot = own.snapshot()
    const after = await snapshot.cursor()
    await snapshot.close()
    const feeds = [own.changes({ after }), second.changes({ after })]
    for (const key of ['a', 'b', 'c']) {
      const next = Promise.all(feeds.map((feed) => feed.next()))
      await own.put(key, 'value')
      const [first, other] = await next
      expect(JSON.stringify(first)).toContain(`"key":"${key}"`)
      expect(other).toEqual(first)
    }
  })

  it("instanceof LevelError accepts another copy's error, and instanceof a subclass doesn't", () => {
    class Subclass extends bundled.LevelError {}
    const error = new original.LevelError('LEVEL_IO_ERROR', 'the disk failed')
    expect([error instanceof bundled.LevelError, error instanceof Subclass]).toEqual([true, false])
    expect(new Subclass('LEVEL_IO_ERROR', 'the disk failed')).toBeInstanceOf(Subclass)
    expect([new Error(), null, 'text'].filter((value) => value instanceof bundled.LevelError)).toEqual([])
  })

  it("a second copy's ReplicatedLevel refuses a node whose codec can't carry its writes", async () => {
    const machine = new bundled.LevelState()
    const node = await startNode({ ...diskStorage(), stateMachine: machine, codec: original.jsonCodec })
    expect(() => new bundled.ReplicatedLevel({ node, machine }, 'shop')).toThrow("codec can't carry")
  })
})

describe('a second copy of another build', () => {
  it('keyvStore of another build accepts a map of which it needs only the public methods', async () => {
    const store = otherBuild.keyvStore((await openCluster()).map('tokens'), { fresh: false, evict: false })
    await store.set('ada', '4711')
    expect(await store.get('ada')).toBe('4711')
  })

  it.each([
    ['runCoordinator', (cluster: Cluster) => otherBuild.runCoordinator(cluster, { tasks: () => new Map() })],
    ['socketIoAdapter', (cluster: Cluster) => otherBuild.socketIoAdapter(cluster, ClusterAdapterWithHeartbeat)],
    ['sessionStore', (cluster: Cluster) => otherBuild.sessionStore(cluster)],
    ['rateLimitStore', (cluster: Cluster) => otherBuild.rateLimitStore(cluster, 'logins')],
    ['bullmqBackend', (cluster: Cluster) => otherBuild.bullmqBackend(cluster)],
    ['keyvStore', (cluster: Cluster) => otherBuild.keyvStore(cluster.map('cache'), { evict: false })],
    ['keyvStore with a budget', (cluster: Cluster) => otherBuild.keyvStore(cluster.map('cache'), { fresh: false })],
    ['ReplicatedLevel', (cluster: Cluster) => new otherBuild.ReplicatedLevel(cluster.state('data'), 'shop')],
  ])('%s of another build refuses the cluster, and names the second copy', async (_, create) => {
    const cluster = await openCluster({ states: { data: new original.LevelState() } })
    expect(() => create(cluster)).toThrow(SECOND_COPY)
  })

  it('openCluster refuses a LevelState of another build before it writes a file', async () => {
    const directory = tempDirectory('second-copy-')
    const storage = original.walStorage({ directory })
    await expect(openCluster({ storage, states: { data: new otherBuild.LevelState() } })).rejects.toThrow(SECOND_COPY)
    expect(readdirSync(directory)).toEqual([])
  })

  it('a ReplicatedLevel refuses a node of another build', async () => {
    const machine = new otherBuild.LevelState()
    const node = await startNode({ ...diskStorage(), stateMachine: machine })
    expect(() => new otherBuild.ReplicatedLevel({ node, machine }, 'shop')).toThrow(SECOND_COPY)
  })

  it("a forgotten await and an application's own map are not taken for a second copy", async () => {
    const warnings = recordWarnings()
    const opening = openCluster()
    expect(() => bundled.rateLimitStore(opening as never, 'logins')).toThrow(/openCluster\(…\)` gives$/)
    await opening
    bundled.keyvStore(new Map() as never, { fresh: false })
    expect(warnings).toEqual([])
  })

  it.each(['jsonCodec', 'msgpackCodec'] as const)(
    'a session names the type in a result that is not plain, also with the %s of another build',
    async (name) => {
      const stateMachine = original.createStateMachine({ initialState: {}, apply: () => new Date(0) })
      const node = await startNode({ stateMachine, resultCodec: otherBuild[name] })
      const session = await node.openSession()
      expect((await session.propose({ type: 'now' })).result).toEqual(new Date(0))
      await expect(session.propose({ type: 'now' }, { sequence: 1 })).rejects.toThrow(/it has a Date/)
    },
  )

  it("a node refuses a durable log beside another build's MemorySnapshotStore", async () => {
    const started = startNode({
      stateMachine: original.createStateMachine({ initialState: {}, apply() {} }),
      logStore: diskStorage().logStore,
      snapshotStore: new otherBuild.MemorySnapshotStore(),
    })
    await expect(started).rejects.toThrow('its snapshots are in memory')
  })

  it("a node replaces a deleted snapshot of another build's snapshot store", { tags: 'slow' }, async () => {
    const directory = tempDirectory('second-copy-')
    const stateMachine = original.createStateMachine({ initialState: {}, apply() {} })
    const node = await startNode({ stateMachine, ...otherBuild.walStorage({ directory }) })
    await node.takeSnapshot()
    const snapshots = () =>
      readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => name.includes('.snap'))
    for (const name of snapshots()) rmSync(join(directory, name))
    await node.stop()
    expect(snapshots()).not.toEqual([])
  })

  it("combine refuses another build's part that uses the option adopt", () => {
    const lone = original.createStateMachine({ initialState: {}, apply() {} })
    const inner = otherBuild.combine({ lone }, { adopt: 'lone' })
    expect(() => original.combine({ inner })).toThrow("the part 'inner' uses the option adopt")
  })
})
