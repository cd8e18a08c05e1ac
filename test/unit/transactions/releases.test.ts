// Releases of a state machine with transactions need no `version`, whatever they change.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { errorOf } from '../../support/test-cluster.js'
import { Cluster, IDS, PATIENT } from './cluster.js'
import { counter, type CounterState, type Table } from './counter.js'

const SOURCES = ['the log', 'snapshots'] as const

const release =
  (fields: object, transactions: Table = {}, options: object = {}) =>
  () =>
    counter(transactions, { initialState: { count: 0, rows: new Map(), ...fields }, ...options })
const first = release({})
const tagging = release({ tags: new Set(['new']) }, { tag: (state, tag) => state.tags.add(tag).size })

/** Prepares the next restarts. */
async function restartFrom(cluster: Cluster, source: (typeof SOURCES)[number]): Promise<void> {
  if (source === 'snapshots') for (const id of IDS) await cluster.compact(id)
}

/** Checks the states after the members have compared them. */
async function expectAgreed(cluster: Cluster, expected: object): Promise<void> {
  await cluster.compare()
  await cluster.expectEverywhere(expected)
  for (const id of IDS) expect(cluster.node(id).status()).toMatchObject({ ready: true, divergence: null })
}

describe.each(SOURCES)('a release whose members restart from %s', (source) => {
  // Feature pair: transactions, deployment
  it("changed code counts from when its member leads, and doesn't change the past", async () => {
    const cluster = await Cluster.start(first)
    await cluster.call('b', 'add', 1)
    await restartFrom(cluster, source)
    await cluster.restart('c', counter({ add: (state, by) => (state.count += 10 * by) }))
    expect(await cluster.call('c', 'add', 1)).toBe(2)
    await cluster.lead('c')
    expect(await cluster.call('a', 'add', 1)).toBe(12)
    await restartFrom(cluster, source)
    await cluster.restart('c')
    await expectAgreed(cluster, { count: 12 })
  })

  it('a call that threw stays rejected after its bug is fixed', async () => {
    const cluster = await Cluster.start(release({}, { add: (state, by) => (state.count += by.toFixed().length) }))
    await cluster.failure('b', 'add', 'text')
    await cluster.call('b', 'add', 1)
    await restartFrom(cluster, source)
    await cluster.deploy(release({}, { add: (state, by) => (state.count += String(by).length) }))
    await expectAgreed(cluster, { count: 1 })
  })

  it('a new field reaches the old members, and survives a rollback and a second rollout', async () => {
    const cluster = await Cluster.start(first)
    await restartFrom(cluster, source)
    await cluster.restart('c', tagging())
    await cluster.call('c', 'add', 1)
    await expectAgreed(cluster, { count: 1 })
    expect(IDS.map((id) => cluster.machine(id).state.tags)).toEqual([undefined, undefined, new Set(['new'])])
    await cluster.lead('c')
    expect(await cluster.call('c', 'tag', 'x')).toBe(2)
    for (const program of [first, tagging]) {
      await restartFrom(cluster, source)
      await cluster.deploy(program)
      await expectAgreed(cluster, { count: 1, tags: new Set(['new', 'x']) })
    }
  })

  it('a new field that never entered the log is gone after a rollback', async () => {
    const cluster = await Cluster.start(first)
    await cluster.restart('c', tagging())
    await cluster.call('c', 'add', 1)
    await restartFrom(cluster, source)
    await cluster.restart('c')
    expect(Object.keys(cluster.machine('c').state)).toEqual(['count', 'rows'])
    await expectAgreed(cluster, { count: 1 })
  })

  it('edited, reordered and removed initial values change nothing', async () => {
    const cluster = await Cluster.start(release({ rows: new Map([['house', 1]]), limit: 5 }))
    await cluster.call('b', 'add', 1)
    await restartFrom(cluster, source)
    await cluster.deploy(() => counter({}, { initialState: { rows: new Map([['bank', 2]]), count: 100 } }))
    await expectAgreed(cluster, { count: 1, rows: new Map([['house', 1]]), limit: 5 })
    for (const id of IDS) expect(Object.keys(cluster.machine(id).state)).toEqual(['count', 'rows', 'limit'])
  })

  it("a field that a transaction has deleted doesn't come back", async () => {
    const cluster = await Cluster.start(release({ limit: 5 }, { forget: (state) => delete state.limit }))
    await cluster.call('b', 'forget')
    await restartFrom(cluster, source)
    await cluster.deploy(cluster.program)
    await expectAgreed(cluster, { count: 0 })
    for (const id of IDS) expect(cluster.machine(id).state).not.toHaveProperty('limit')
  })

  it('a field that an old transaction creates keeps its value in a release that declares it', async () => {
    const cluster = await Cluster.start(release({}, { create: (state) => void (state.tags ??= new Set(['old'])) }))
    await cluster.restart('c', tagging())
    await cluster.call('b', 'create')
    await restartFrom(cluster, source)
    await cluster.deploy(tagging)
    await expectAgreed(cluster, { tags: new Set(['old']) })
  })

  it('with a digest of the whole state, a new field stops no member', async () => {
    const digest = (state: CounterState): string => `${Object.keys(state)} ${state.count} ${state.limit}`
    const cluster = await Cluster.start(release({}, {}, { digest }))
    await cluster.call('b', 'add', 1)
    await restartFrom(cluster, source)
    await cluster.restart('b', release({ limit: 5 }, {}, { digest })())
    await cluster.restart('c', release({ limit: 6 }, {}, { digest })())
    await cluster.call('b', 'add', 1)
    await cluster.compare()
    await cluster.lead('c')
    await expectAgreed(cluster, { count: 2, limit: 6 })
  })

  it('a later release may add `migrations`', async () => {
    const cluster = await Cluster.start(release({ limit: 5 }))
    await cluster.call('b', 'add', 1)
    await restartFrom(cluster, source)
    const migrations = { 2: (state: CounterState) => void (state.limit *= 2) }
    await cluster.deploy(release({ limit: 7, tags: [] }, {}, { version: 2, migrations }))
    await cluster.until(() => cluster.machine('a').state.limit === 10)
    await restartFrom(cluster, source)
    await cluster.restart('b')
    await cluster.call('b', 'add', 1)
    await expectAgreed(cluster, { count: 2, limit: 10, tags: [] })
  })

  it('a node that restarts with the same object applies nothing twice', async () => {
    const cluster = await Cluster.start(first)
    await cluster.call('b', 'add', 1, { idempotencyKey: 'k' })
    await restartFrom(cluster, source)
    await cluster.call('b', 'add', 1, { idempotencyKey: 'l' })
    for (const id of [...IDS, 'a']) await cluster.restart(id, cluster.machine(id))
    await cluster.lead('a')
    expect(await cluster.call('a', 'add', 1, { idempotencyKey: 'l' })).toBe(2)
    await expectAgreed(cluster, { count: 2 })
  })

  it('a lone member that is edited and restarted, as under `node --watch`, keeps its state', async () => {
    const cluster = await Cluster.start(first, { ids: ['a'] })
    await cluster.call('a', 'add', 1)
    if (source === 'snapshots') await cluster.compact('a')
    await cluster.crash('a')
    await cluster.boot('a', release({ count: 50, step: 3 }, { add: (state) => (state.count += state.step) })())
    expect(await cluster.call('a', 'add')).toBe(4)
  })
})

describe('a new transaction', () => {
  it('an old leader refuses it with a retryable RAFT_VERSION, which leaves its key free', async () => {
    const cluster = await Cluster.start(first)
    await cluster.restart('c', tagging())
    const options = { idempotencyKey: 'k' }
    const error = await cluster.failure('c', 'tag', 'x', options)
    expect(error).toMatchObject({ code: 'RAFT_VERSION', outcome: 'rejected', retryable: true })
    await cluster.lead('c')
    expect(await cluster.call('c', 'tag', 'x', options)).toBe(2)
  })

  it("an old leader doesn't mistake it for a method of Object", async () => {
    const cluster = await Cluster.start(first)
    await cluster.restart('c', counter({ toString: () => 'own' } as Table))
    expect((await cluster.failure('c', 'toString')).code).toBe('RAFT_VERSION')
  })
})

describe('initial values', () => {
  it("members that start with different ones all get the first leader's", async () => {
    const cluster = new Cluster((id) => release({ owner: id, [id]: true })())
    for (const id of IDS) await cluster.boot(id)
    expect(IDS.map((id) => cluster.machine(id).state.owner)).toEqual(IDS)
    await cluster.call('b', 'add', 1, PATIENT)
    await expectAgreed(cluster, { count: 1, owner: cluster.leaderId })
  })

  it("the layer's records don't show in the state", async () => {
    const cluster = await Cluster.start(first)
    await cluster.call('b', 'add', 1, { idempotencyKey: 'k' })
    await cluster.compact('b')
    await cluster.restart('b')
    for (const id of IDS) expect(Reflect.ownKeys(cluster.machine(id).state)).toEqual(['count', 'rows'])
  })

  it('those that nearly fill a command enter the log', async () => {
    const cluster = await Cluster.start((id) => release({ text: id.repeat(990_000) })())
    await cluster.call('b', 'add', 1)
    await cluster.expectEverywhere({ text: cluster.machine('a').state.text })
  })

  it("those that don't fit the log are refused at the start, with the advice to use transactions", async () => {
    const cluster = new Cluster(release({ text: 'x'.repeat(5_000) }), { node: { limits: { commandBytes: 4_096 } } })
    const error = await errorOf(cluster.boot('a'))
    expect(error.code).toBe('RAFT_INVALID_OPTION')
    expect(error.message).toMatch(/initialState takes 5\d{3} bytes.*fill them by transactions/)
  })

  it("one that a transaction couldn't store is refused at the start", async () => {
    const error = await errorOf(new Cluster(release({ owners: new Set([{}]) })).boot('a'))
    expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION', message: expect.stringMatching(/initialState.*Set/) })
  })
})

it('a snapshot that is taken under load holds the state and the keys of one index', async () => {
  const cluster = await Cluster.start(first)
  const calls = []
  let snapshot: Promise<unknown> = Promise.resolve()
  for (let count = 0; count < 30; count++) {
    if (count === 10) snapshot = cluster.node('c').takeSnapshot()
    calls.push(cluster.calls('b').add!(1, { idempotencyKey: `${count}` }), cluster.calls('a').put!([count, { count }]))
    await cluster.clock.run(1)
  }
  await cluster.settled(Promise.all([snapshot, ...calls]))
  await cluster.restart('c')
  await expectAgreed(cluster, { count: 30 })
})
