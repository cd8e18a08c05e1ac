// The async context in which the cluster, its adapters and a ReplicatedLevel call the application's functions.
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type Cluster, rateLimitStore, runCoordinator, sessionStore } from '../../../src/cluster/index.js'
import { Pacer } from '../../../src/cluster/engine/pacer.js'
import { Driver } from '../../support/level-driver.js'
import { EngineCluster } from '../cluster/engine-cluster.js'
import { inTwoRequests, OWN_CONTEXTS, request, useRequests } from './requests.js'

type Record = () => undefined

let sim: EngineCluster
let count = 0

/** Resolves when the callback that `call` passes on has run. */
const called = (record: Record, call: (callback: () => undefined) => unknown): Promise<unknown> =>
  new Promise((resolve) => call(() => void resolve(record())))
const unique = (): string => `name-${++count}`

useRequests()

describe('helios-raft/cluster', () => {
  beforeEach(async () => {
    sim = new EngineCluster()
    await request.run('start', () => sim.startAll())
  })
  afterEach(() => sim.stop())

  it.each<[string, (cluster: Cluster, record: Record) => Promise<unknown>]>([
    ['lock.run', (cluster, record) => cluster.lock('shared').run(record)],
    ['lead', (cluster, record) => called(record, (task) => cluster.lead(unique(), task))],
    ['once', (cluster, record) => cluster.once(unique(), { forMs: 1_000 }, record)],
    ['map.update', (cluster, record) => cluster.map<number>('counts').update('shared', () => record() ?? 1)],
    ['write', (cluster, record) => cluster.write((writes) => writes.map('counts').set(unique(), record() ?? 1))],
    [
      'queue.work',
      (cluster, record) => {
        const queue = cluster.queue(unique())
        return called(record, (run) => (queue.work(run), request.run('producer', () => queue.add(1))))
      },
    ],
    [
      'queue.schedule',
      async (cluster, record) => {
        const queue = cluster.queue(unique())
        const next = (after: Date) => record() ?? new Date(after.getTime() + 1_000)
        await queue.schedule('each second', { next }, 1)
        await new Promise((done) => request.run('worker', () => queue.work(done)))
      },
    ],
  ])('the function that is passed to %s runs in the async context of that call', async (_, call) => {
    const seen = inTwoRequests((record) => call(sim.followers[0]!.cluster, record))
    expect(await request.run('test', () => sim.settled(seen))).toEqual(OWN_CONTEXTS)
  })

  it.each([
    ['get', ['id']],
    ['set', ['id', { cookie: {} }]],
    ['compareAndSet', ['id', 'id', { cookie: {} }]],
    ['touch', ['id', { cookie: {} }]],
    ['destroy', ['id']],
    ['all', []],
    ['ids', []],
    ['length', []],
    ['clear', []],
  ])("the callback of a session store's %s runs in its caller's async context", async (method, given) => {
    const store = sessionStore(sim.followers[0]!.cluster) as any
    const seen = inTwoRequests((record) => called(record, (done) => store[method](...given, done)))
    expect(await request.run('test', () => sim.settled(seen))).toEqual(OWN_CONTEXTS)
  })

  it.each(['incr', 'read', 'decr'] as const)(
    "the callback of a rate-limit store's %s runs in its caller's async context",
    async (method) => {
      const store = new (rateLimitStore(sim.followers[0]!.cluster, 'api'))({})
      const seen = inTwoRequests((record) => called(record, (done) => store[method]('client', done, 60_000, 10)))
      expect(await request.run('test', () => sim.settled(seen))).toEqual(OWN_CONTEXTS)
    },
  )

  it('a call that waits for capacity starts in its own async context, not in that of the call that made way', async () => {
    const { clock, engine } = sim.followers[0]!
    const pacer = new Pacer({ clock, outageMs: 5_000 })
    const heavy = request.run('earlier', () => pacer.run(1_000_000, () => engine.tick()))
    const seen = inTwoRequests((record) => pacer.run(1, async () => record()))
    expect(pacer.hasWaiting).toBe(true)
    expect(await sim.settled(heavy.then(() => seen))).toEqual(OWN_CONTEXTS)
  })

  it("the onLost of runCoordinator runs in that call's async context, not in that of the run that reports the loss", {
    tags: 'slow',
  }, async () => {
    const closing = sim.followers[0]!.cluster
    const other = sim.followers[1]!.cluster
    const keyOf = (name: string, minute: number) => `${name}:${new Date(minute * 60_000).toISOString()}`
    const names = ['billing', 'mails']
    for (const name of names) {
      await sim.settled(runCoordinator(closing, { tasks: () => new Map() }).shouldRun(keyOf(name, 1), 3_000))
    }
    await sim.settled(closing.close())
    const seen = inTwoRequests((onLost) => {
      const coordinator = runCoordinator(other, { tasks: () => new Map(), onLost })
      return request.run('timer', () => coordinator.shouldRun(keyOf(names.shift()!, 2), 3_000))
    })
    expect(await sim.settled(seen)).toEqual(OWN_CONTEXTS)
  })
})

describe.each(['opening', 'open'])('a ReplicatedLevel that is %s', (status) => {
  it(`ReplicatedLevel.update calls its function in the caller's async context, also after a conflict (${status})`, async () => {
    const driver = await Driver.open()
    const db = request.run('creator', () => driver.level())
    if (status === 'open') await db.open()
    expect(await inTwoRequests((record) => db.update('key', (text = '') => record() ?? `${text}+`))).toEqual(
      OWN_CONTEXTS,
    )
  })

  it(`ReplicatedLevel.transact calls its function in the caller's async context, also after a conflict (${status})`, async () => {
    const driver = await Driver.open()
    const db = request.run('creator', () => driver.level())
    if (status === 'open') await db.open()
    const seen = inTwoRequests((record) =>
      db.transact(async (snapshot) => {
        record()
        return [{ type: 'put', key: 'key', value: `${await db.get('key', { snapshot })}+` }]
      }),
    )
    expect(await seen).toEqual(OWN_CONTEXTS)
  })
})

it("a ReplicatedLevel's propose runs in the async context in which the database was created, not in a writer's", async () => {
  const driver = await Driver.open()
  const seen = new Set<unknown>()
  driver.beforeProposal = () => seen.add(request.getStore())
  const db = request.run('creator', () => driver.level())
  await db.open()
  await inTwoRequests(() => db.put('key', 'value'))
  expect([...seen]).toEqual(['creator'])
})
