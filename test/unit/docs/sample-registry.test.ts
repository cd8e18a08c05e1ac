// Tests the registry in examples/guides/registry on virtual time, and the promises of the node that it relies on.
import { Readable, Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import * as fc from 'fast-check'
import { memoryStorage, MemoryNetwork, RaftNode, recoverCluster, restoreBackup } from 'helios-raft'
import { simulate, type WorkloadStep } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { importExample } from '../../integration/docs/guide-examples.js'
import { collect } from '../node/backup-helpers.js'
import { GuideCluster, IDS } from './guide-cluster.js'

interface WatchEvent {
  readonly type: string
  readonly name?: string
  readonly revision: number
  readonly cursor: string
}

const { createRegistry, eventsAfter, KEPT_CHANGES, MAX_INSTANCES } = (await importExample(
  'registry/registry.mjs',
)) as any
const { watch } = (await importExample('registry/watch.mjs')) as any

const TTL_MS = 3_000
const register = (name: string, address = 'host:80'): object => ({ type: 'register', name, address, ttlMs: TTL_MS })
const start = (): Promise<GuideCluster<any>> => new GuideCluster<any>(createRegistry).bootstrap()

function watchOn(cluster: GuideCluster<any>, id: string, cursor?: string): AsyncGenerator<string> {
  return watch(cluster.of(id).node, cluster.of(id).machine, cursor)
}

function eventsIn(chunk: string): WatchEvent[] {
  return chunk.split('\n').flatMap((line) => (line === '' ? [] : (JSON.parse(line) as WatchEvent)))
}

async function next(cluster: GuideCluster<any>, watcher: AsyncGenerator<string>): Promise<WatchEvent[]> {
  return eventsIn((await cluster.settled(watcher.next())).value as string)
}

async function cursorOf(cluster: GuideCluster<any>): Promise<string> {
  return (await next(cluster, watchOn(cluster, 'a')))[0]!.cursor
}

/** Makes `count` changes, by moving one instance. */
async function change(cluster: GuideCluster<any>, count: number): Promise<void> {
  const { node } = cluster.of('a')
  const { lastIndex } = node.status()
  const commands = Array.from({ length: count }, (_, at) => register('web', `host:${lastIndex + at}`))
  await cluster.settled(node.proposeMany(commands))
}

/** Cuts off `c` while it misses three changes, and compacts the others' logs. */
async function leaveBehind(cluster: GuideCluster<any>): Promise<void> {
  cluster.cutOff('c')
  await cluster.clock.run(1_500)
  await change(cluster, 3)
  for (const id of ['a', 'b']) await cluster.settled(cluster.of(id).node.takeSnapshot())
}

describe("the registry's state machine", () => {
  function registry(): {
    readonly state: any
    readonly at: (timestamp: number, command: object, term?: number) => string
  } {
    const machine = createRegistry()
    return { state: machine.state, at: (timestamp, command, term = 1) => machine.apply(command, { timestamp, term }) }
  }

  it('a registration expires one TTL after its last keep-alive, and only changes are recorded', () => {
    const { at, state } = registry()
    at(0, register('web'))
    at(1, register('web'))
    expect(at(TTL_MS, { type: 'keepAlive', name: 'web' })).toBe('ok')
    expect(at(2 * TTL_MS, { type: 'keepAlive', name: 'web' })).toBe('unknown')
    expect(state.changes.map(({ type }: WatchEvent) => type)).toEqual(['put', 'delete'])
  })

  it('no registration expires while elections are less than a TTL apart', () => {
    const { at, state } = registry()
    at(0, register('web'))
    for (let term = 2; term <= 10; term++) at(term * (TTL_MS - 1), { type: 'tick' }, term)
    expect(state.instances.size).toBe(1)
    at(10 * (TTL_MS - 1) + TTL_MS, { type: 'tick' }, 10)
    expect(state.instances.size).toBe(0)
  })

  it('the registry refuses malformed commands, and new instances beyond its limit', () => {
    const { at } = registry()
    const malformed = [{ type: 'other' }, register(''), register('web', ''), { ...register('web'), ttlMs: Number.NaN }]
    expect(malformed.map((command) => at(0, command))).toEqual(malformed.map(() => 'invalid'))
    for (let count = 1; count < MAX_INSTANCES; count++) at(0, register(`web-${count}`))
    expect(['last', 'more', 'last'].map((name) => at(0, register(name)))).toEqual(['ok', 'full', 'ok'])
  })

  it('a revision gets its changes if all are kept, and otherwise a reset', () => {
    const { at, state } = registry()
    for (let count = 0; count <= KEPT_CHANGES; count++) at(0, register('web', `host:${count}`))
    expect(eventsAfter(state, 1)).toHaveLength(KEPT_CHANGES)
    expect(eventsAfter(state, state.revision)).toEqual([])
    for (const revision of [0, state.revision + 1]) {
      expect(eventsAfter(state, revision)).toMatchObject([{ type: 'reset' }])
    }
  })

  it('the registry passes simulate through a crashed leader and an outage', { tags: 'slow' }, async () => {
    const command = fc.record({
      type: fc.constantFrom('register', 'register', 'keepAlive', 'remove', 'tick'),
      name: fc.constantFrom('web', 'db', 'mail'),
      address: fc.constantFrom('one:80', 'two:80'),
      ttlMs: fc.constantFrom(200, 1_000),
    })
    const workload = (await fc.sample(command, { numRuns: 120, seed: 1 })).map(
      (each, at): WorkloadStep<object, number> => {
        const action =
          at % 5 === 4 ? ({ type: 'read', query: 2 } as const) : ({ type: 'propose', command: each } as const)
        return { atMs: 70 * at, client: at % 4, on: 'any', action }
      },
    )
    const faults = [
      { atMs: 1_000, type: 'crash', node: 'leader' } as const,
      ...['n1', 'n2', 'n3'].map((node) => ({ atMs: 2_500, type: 'restart', node }) as const),
      { atMs: 3_500, type: 'partition', groups: [['n1'], ['n2'], ['n3']] } as const,
      { atMs: 6_000, type: 'heal' } as const,
    ]
    const { history } = await simulate<any, number, unknown>({
      stateMachine: createRegistry,
      workload,
      query: ({ state }, revision) => eventsAfter(state, revision),
      faults: { faults },
      invariant: ({ state }) => {
        for (const { expiresAt } of state.instances.values()) expect(expiresAt).toBeGreaterThan(state.logTime)
      },
      seed: 1,
    })
    expect(history.filter(({ outcome }) => outcome === 'ok').length).toBeGreaterThan(60)
  })
})

describe("the registry's watches", { tags: 'slow' }, () => {
  it('a waiting watcher gets a change before the next heartbeat, and otherwise an empty line', async () => {
    const cluster = await start()
    const watcher = watchOn(cluster, 'b')
    expect(await next(cluster, watcher)).toMatchObject([{ type: 'reset', instances: [], revision: 0 }])
    expect(await next(cluster, watcher)).toEqual([])
    const chunks: string[] = []
    void watcher.next().then(({ value }) => chunks.push(value as string))
    await cluster.propose(register('web'))
    await cluster.clock.run(200)
    expect(chunks.flatMap(eventsIn)).toMatchObject([{ type: 'put', name: 'web', revision: 1 }])
  })

  it('a watcher that moves to a lagging node waits for it, and gets no reset', async () => {
    const cluster = await start()
    cluster.cutOff('c')
    await change(cluster, 2)
    const first = watchOn(cluster, 'c', await cursorOf(cluster)).next()
    await change(cluster, 1)
    cluster.network.heal()
    expect(eventsIn((await cluster.settled(first)).value as string)).toMatchObject([{ type: 'put', revision: 3 }])
  })

  it('a watcher gets each change in a snapshot that its node installs', async () => {
    const cluster = await start()
    const watcher = watchOn(cluster, 'c')
    await next(cluster, watcher)
    await leaveBehind(cluster)
    const installed = new Promise((resolve) => cluster.of('c').node.on('snapshot', (_, origin) => resolve(origin)))
    cluster.network.heal()
    expect(await cluster.settled(installed)).toBe('leader')
    expect((await next(cluster, watcher)).map(({ revision }) => revision)).toEqual([1, 2, 3])
  })

  it.each(['a', 'c'])('a watch ends on node %s once it is cut off', async (id) => {
    const cluster = await start()
    const watcher = watchOn(cluster, id)
    await next(cluster, watcher)
    cluster.cutOff(id)
    await expect(cluster.settled(collect(watcher as never))).rejects.toMatchObject({ code: 'RAFT_STALE' })
  })

  it('nothing queues for a watcher that stops reading, and it continues with a reset', async () => {
    const cluster = await start()
    const chunks: string[] = []
    let resume = (): void => {}
    const response = new Writable({
      highWaterMark: 1,
      write(chunk: Buffer, _, done) {
        chunks.push(String(chunk))
        resume = done
      },
    })
    const sending = pipeline(watchOn(cluster, 'b'), response).catch(() => 'closed')
    await cluster.clock.run(200)
    for (let round = 0; round < 3; round++) await change(cluster, KEPT_CHANGES / 2)
    await cluster.clock.run(200)
    expect(response.writableLength).toBe(chunks[0]!.length)
    resume()
    await cluster.clock.run(200)
    expect(chunks.flatMap(eventsIn)).toMatchObject([{ revision: 0 }, { type: 'reset', revision: 1.5 * KEPT_CHANGES }])
    response.destroy()
    expect(await cluster.settled(sending)).toBe('closed')
  })

  it.each(['restored', 'recovered'])('a %s cluster has a new bootstrapId, so a watcher starts over', async (how) => {
    const cluster = await start()
    const before = cluster.of('a').node.status().bootstrapId
    await change(cluster, 2)
    const cursor = await cursorOf(cluster)
    const backup = await cluster.settled(collect(cluster.of('a').node.backup()))
    await cluster.stop(...IDS)
    const storage = how === 'restored' ? memoryStorage() : cluster.of('a').storage
    const options = { ...storage, member: { id: 'a', address: 'a' } }
    await (how === 'restored' ? restoreBackup({ ...options, backup: Readable.from(backup) }) : recoverCluster(options))
    await cluster.start('a', storage)
    await change(cluster, 1)
    expect(['', before]).not.toContain(cluster.of('a').node.status().bootstrapId)
    expect(await next(cluster, watchOn(cluster, 'a', cursor))).toMatchObject([{ type: 'reset', revision: 3 }])
  })
})

describe('what watches rely on', { tags: 'slow' }, () => {
  it('the applied event fires once for a batch of commands, when the state has reached its index', async () => {
    const cluster = await start()
    const { node, machine } = cluster.of('b')
    const { lastApplied } = node.status()
    const seen: number[][] = []
    node.on('applied', (index) => seen.push([index - lastApplied, machine.state.revision as number]))
    await change(cluster, 5)
    await cluster.clock.run(200)
    expect(seen).toEqual([[5, 5]])
  })

  it("the applied event fires after a leader's snapshot is installed, although no entry follows", async () => {
    const cluster = await start()
    const { node, machine } = cluster.of('c')
    await leaveBehind(cluster)
    const seen: unknown[] = []
    node.on('snapshot', (_, origin) => seen.push(origin))
    node.on('applied', (index) => seen.push([index, machine.state.revision]))
    cluster.network.heal()
    await cluster.clock.run(3_000)
    expect(seen).toEqual(['leader', [cluster.of('a').node.status().lastIndex, 3]])
  })

  it('bootstrapId is the same on all members and after a restart', async () => {
    const cluster = await start()
    const { bootstrapId } = cluster.of('a').node.status()
    await cluster.stop('b')
    await cluster.start('b')
    expect(bootstrapId).toMatch(/^\w+$/)
    expect(IDS.map((id) => cluster.of(id).node.status().bootstrapId)).toEqual(IDS.map(() => bootstrapId))
  })

  it('bootstrapId is empty before a node starts, and until its cluster exists', async () => {
    const transport = new MemoryNetwork().transport('a')
    const unstarted = new RaftNode({ id: 'a', stateMachine: createRegistry(), transport, ...memoryStorage() })
    const cluster = new GuideCluster<any>(createRegistry)
    await cluster.start('a')
    await cluster.clock.run(3_000)
    expect([unstarted, cluster.of('a').node].map((node) => node.status().bootstrapId)).toEqual(['', ''])
  })
})
