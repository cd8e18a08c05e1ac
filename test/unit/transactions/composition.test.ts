// Transactions inside `combine`, in the `states` of `openCluster`, behind wrappers, and with `migrations`.
// @module-tag slow
import { combine, jsonCodec, type StateMachine } from 'helios-raft'
import { describe, expect, it, onTestFinished } from 'vitest'
import { ProcessCluster } from '../cluster/process-cluster.js'
import { collect, joined, stream } from '../node/backup-helpers.js'
import { type Calls, Cluster, IDS, PATIENT, track } from './cluster.js'
import { counter, type CounterState, plainCounter } from './counter.js'

function partOf(machine: any, path: string): any {
  return path.split('/').reduce((outer, name) => outer.parts[name], machine)
}

function callsOf(cluster: Cluster, id: string, path: string): Calls {
  return partOf(cluster.machine(id), path).through(cluster.node(id))
}

function addTo(cluster: Cluster, id: string, path: string, by: number, options = {}): Promise<number> {
  return cluster.settled(callsOf(cluster, id, path).add!(by, options))
}

function expectCounts(cluster: Cluster, counts: Record<string, number>): Promise<void> {
  const countsOf = (machine: unknown) =>
    Object.fromEntries(Object.keys(counts).map((path) => [path, partOf(machine, path).state.count]))
  return cluster.expectEverywhere(counts, countsOf)
}

describe('combine', () => {
  const nested = () => combine({ x: counter(), hits: plainCounter(), inner: combine({ x: counter() }) })

  it.each([{}, { codec: jsonCodec }])(
    'each part has its own calls and keys, also after restarts (%#)',
    async (node) => {
      const cluster = await Cluster.start(nested, { node })
      const key = { idempotencyKey: 'k' }
      for (const _ of ['first calls', 'retries']) {
        const calls = [callsOf(cluster, 'b', 'x').add!(1, key), callsOf(cluster, 'b', 'inner/x').add!(10, key)]
        expect(await cluster.endings(...calls.map(track))).toEqual([1, 10])
        await cluster.compact('a')
        await cluster.deploy(nested)
      }
      await cluster.compare()
      await expectCounts(cluster, { x: 1, 'inner/x': 10 })
    },
  )

  it("steady commands of another part don't starve a transaction", async () => {
    const cluster = await Cluster.start(nested)
    await addTo(cluster, 'b', 'x', 1)
    const call = track(callsOf(cluster, 'b', 'x').add!(1))
    const commands = []
    for (let ms = 0; ms < 20; ms++) {
      commands.push(cluster.node('a').propose({ part: 'hits', command: 1 }))
      await cluster.clock.run(1)
    }
    expect(call.ending).toBe(2)
    await cluster.settled(Promise.all(commands))
  })

  it('a part can be called with effects of nearly commandBytes', async () => {
    const name = 'n'.repeat(64)
    const program = () => combine({ [name]: combine({ [name]: counter() }) })
    const cluster = await Cluster.start(program, { node: { limits: { commandBytes: 8_192 } } })
    const { echo } = callsOf(cluster, 'b', `${name}/${name}`)
    expect(await cluster.settled(echo!('x'.repeat(7_400)))).toHaveLength(7_400)
  })

  it('a lone state machine moves into `combine` with `adopt`, while old and new members call each other', async () => {
    const cluster = await Cluster.start()
    await cluster.call('b', 'add', 1, { idempotencyKey: 'k' })
    await cluster.compact('c')
    const adopting = () => combine({ x: counter(), y: counter() }, { adopt: 'x' })
    await cluster.restart('c', adopting())
    expect(await addTo(cluster, 'c', 'x', 1)).toBe(2)
    await cluster.lead('c')
    expect(await cluster.call('a', 'add', 1)).toBe(3)
    const early = track(callsOf(cluster, 'c', 'y').add!(1))
    expect(await cluster.endings(early)).toEqual(['RAFT_VERSION rejected'])
    await cluster.deploy(adopting, ['a', 'b'])
    await cluster.compare()
    expect(await addTo(cluster, 'a', 'x', 1, { idempotencyKey: 'k' })).toBe(1)
    expect(await addTo(cluster, 'a', 'y', 10)).toBe(10)
    await cluster.compare()
    await expectCounts(cluster, { x: 3, y: 10 })
  })

  it.each(['the log', 'snapshots'])(
    'a part that was added but never called can be rolled back, from %s',
    async (source) => {
      const before = () => combine({ x: counter() })
      const cluster = await Cluster.start(before)
      await addTo(cluster, 'b', 'x', 1)
      const { configuration } = cluster.node('a').status()
      const options = { maxVersion: configuration?.stateVersion ?? 1 }
      for (const id of IDS) await cluster.restart(id, combine({ x: counter(), y: counter() }), options)
      await addTo(cluster, 'b', 'x', 1)
      await cluster.compare()
      if (source === 'snapshots') for (const id of IDS) await cluster.compact(id)
      await cluster.deploy(before)
      await addTo(cluster, 'b', 'x', 1)
      await cluster.compare()
      await expectCounts(cluster, { x: 3 })
    },
  )

  it('a part that is never called puts nothing into the log', async () => {
    const cluster = await Cluster.start(() => combine({ x: counter(), y: counter() }))
    await addTo(cluster, 'b', 'x', 1)
    const { lastIndex } = cluster.node('a').status()
    await cluster.lead('b')
    // The entry that begins the term, and the first batch of x.
    expect(cluster.node('b').status().lastIndex).toBe(lastIndex + 2)
  })

  it('a part that is added later is refused until every member has it', async () => {
    const cluster = await Cluster.start(() => combine({ x: counter() }))
    const after = () => combine({ x: counter(), y: counter() })
    await cluster.deploy(after, ['b', 'c'])
    for (const leader of ['a', 'b']) {
      await cluster.lead(leader)
      expect(await cluster.endings(track(callsOf(cluster, 'c', 'y').add!(1)))).toEqual(['RAFT_VERSION rejected'])
    }
    await cluster.deploy(after, ['a'])
    await cluster.compare()
    expect(await addTo(cluster, 'c', 'y', 1)).toBe(1)
    await expectCounts(cluster, { y: 1 })
  })

  it("another part's failed restore leaves the state and the keys as they were", async () => {
    const failing = () => Object.assign(plainCounter(), { restore: () => Promise.reject(new Error('no restore')) })
    const cluster = await Cluster.start(() => combine({ x: counter(), z: failing() }), { ids: ['a'] })
    const machine = cluster.machine('a')
    await cluster.settled(cluster.node('a').propose({ part: 'z', command: 1 }))
    await addTo(cluster, 'a', 'x', 1, { idempotencyKey: 'k' })
    const meta = await cluster.settled(cluster.node('a').takeSnapshot())
    const older = joined(await collect(await machine.snapshot({ ...meta, version: machine.version })))
    await addTo(cluster, 'a', 'x', 1, { idempotencyKey: 'l' })
    await expect(machine.restore(stream(older), meta)).rejects.toThrow('no restore')
    expect(await addTo(cluster, 'a', 'x', 1, { idempotencyKey: 'l' })).toBe(2)
    await expectCounts(cluster, { x: 2 })
  })
})

describe('wrappers', () => {
  const hiding = (inner: any): StateMachine<unknown, unknown> => ({
    apply: (command, context) => inner.apply(command, context),
    snapshot: (context) => inner.snapshot(context),
    restore: (chunks, meta) => inner.restore(chunks, meta),
  })

  it('`through` refuses a state machine that a wrapper hides, and names that cause', async () => {
    const inner = counter()
    const node = new Cluster().create('a', hiding(inner))
    const refusal = { code: 'RAFT_INVALID_OPTION', message: expect.stringContaining('wrapper') }
    expect(() => inner.through(node)).toThrow(expect.objectContaining(refusal))
  })

  it.each([['the node of another state machine'], ['undefined']])('`through` refuses %s', (what) => {
    const node = what === 'undefined' ? undefined : new Cluster().create('a')
    expect(() => counter().through(node)).toThrow(expect.objectContaining({ code: 'RAFT_INVALID_OPTION' }))
  })

  it.each<[string, (result: unknown) => unknown]>([
    ['passes on', (result) => result],
    ['delays', (result) => Promise.resolve(result)],
    ['wraps', (result) => ({ result })],
    ['drops', () => undefined],
  ])('behind a copy whose `apply` %s the result, each call takes effect once', async (_, change) => {
    const cluster = await Cluster.start(() => {
      const inner = counter()
      return { ...inner, apply: (command: unknown, context: unknown) => change(inner.apply(command, context)) }
    })
    expect(await cluster.call('b', 'add', 1)).toBe(1)
    await cluster.clock.run(100)
    await cluster.expectEverywhere({ count: 1 })
  })

  it('behind a copy whose `beforePropose` copies each command, calls work', async () => {
    const cluster = await Cluster.start(() => {
      const inner = counter()
      return {
        ...inner,
        beforePropose: (command: object, context: unknown) => ({ ...inner.beforePropose(command, context) }),
      }
    })
    expect(await cluster.call('b', 'add', 1)).toBe(1)
  })
})

describe('migrations', () => {
  const add = (state: any): number => (typeof state.count === 'number' ? ++state.count : ++state.count.total)
  const migrations = { 2: (state: CounterState) => void Object.assign(state, { count: { total: state.count } }) }
  const before = () => counter({ add }, { migrations: {} })
  const after = () => counter({ add }, { version: 2, migrations })

  it.each<[string, (machine: any) => any, (outer: any) => any]>([
    ['alone', (machine) => machine, (outer) => outer],
    ['in `combine`', (x) => combine({ x }), (outer) => outer.parts.x],
  ])('a migration under load, %s, loses and repeats no call', async (_, wrap, unwrap) => {
    const cluster = await Cluster.start(() => wrap(before()))
    const callOn = (id: string) => track(unwrap(cluster.machine(id)).through(cluster.node(id)).add(1, PATIENT))
    const calls = [callOn('a')]
    await cluster.endings(...calls)
    await cluster.deploy(() => wrap(after()), ['a', 'b'])
    await cluster.lead('a')
    await cluster.crash('c')
    await cluster.boot('c')
    for (let roundsLeft = 10; roundsLeft > 0;) {
      for (const id of IDS) calls.push(callOn(id))
      await cluster.clock.run(1)
      if (typeof unwrap(cluster.machine('a')).state.count === 'object') roundsLeft -= 1
    }
    expect(new Set(await cluster.endings(...calls))).toEqual(new Set(calls.map((_, at) => at + 1)))
    await cluster.compact('b')
    await cluster.restart('b')
    await cluster.compare()
    await cluster.expectEverywhere({ count: { total: calls.length } }, (outer) => unwrap(outer).state)
  })

  it("a new cluster's first call finds the migrated state", async () => {
    const cluster = new Cluster(() => counter({ read: (state) => state.count }, { version: 2, migrations }))
    for (const id of IDS) await cluster.boot(id)
    expect(await cluster.call('b', 'read', undefined, PATIENT)).toEqual({ total: 0 })
  })
})

describe('the states of openCluster', () => {
  const callsIn = (processes: ProcessCluster, id: string): Calls => {
    const cluster = processes.of(id)
    return (cluster.state('bank').machine as any).through(cluster.node)
  }

  it('every process can call, also one that joins later, and after the leader is killed', async () => {
    const processes = new ProcessCluster()
    onTestFinished(() => processes.stop())
    await processes.bootstrap(IDS, () => ({ states: { bank: counter() } }))
    await processes.makeLeader('a')
    expect(await processes.settled(callsIn(processes, 'b').add!(1, { idempotencyKey: 'k' }))).toBe(1)
    await processes.add('d', { states: { bank: counter() } })
    await processes.kill('a')
    expect(await processes.settled(callsIn(processes, 'd').add!(1, { idempotencyKey: 'k' }))).toBe(1)
    expect(await processes.settled(callsIn(processes, 'c').add!(1))).toBe(2)
  })

  it('a running cluster gets its first state by a rolling restart', async () => {
    const processes = new ProcessCluster()
    onTestFinished(() => processes.stop())
    await processes.bootstrap(IDS)
    for (const id of IDS) {
      await processes.close(id)
      await processes.add(id, { states: { bank: counter() } })
      if (id === 'c') break
      const early = track(callsIn(processes, id).add!(1))
      expect(await processes.settled(early.promise)).toBe('RAFT_VERSION rejected')
    }
    await processes.run(2_000)
    expect(await processes.settled(callsIn(processes, 'b').add!(1))).toBe(1)
  })

  it('a process without a disk can call', async () => {
    const processes = new ProcessCluster()
    onTestFinished(() => processes.stop())
    await processes.bootstrap(IDS, () => ({ states: { bank: counter() } }))
    await processes.add('d', { states: { bank: counter() }, storage: undefined })
    expect(await processes.settled(callsIn(processes, 'd').add!(1))).toBe(1)
  })
})
