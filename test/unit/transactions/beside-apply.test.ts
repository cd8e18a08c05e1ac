// A running cluster moves from `apply` to transactions: `since`, both kinds of writes side by side, and removing `apply`.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { errorOf } from '../../support/test-cluster.js'
import { Cluster, IDS, PATIENT, track } from './cluster.js'
import { add, counter, type CounterState, plainCounter } from './counter.js'

const moving =
  (options: object = {}) =>
  () =>
    counter({}, { apply: add, version: 2, since: 2, ...options })

/** Returns a cluster that has moved, with a count of 1. */
async function moved(options: object = {}): Promise<Cluster> {
  const cluster = await Cluster.start(() => plainCounter())
  await cluster.settled(cluster.node('a').propose(1))
  await cluster.deploy(moving(options))
  await cluster.until(() => IDS.every((id) => cluster.node(id).status().configuration?.stateVersion === 2))
  await cluster.lead('a')
  return cluster
}

describe('before `since`', () => {
  it.each(['a', 'c'])("with '%s' leading, a call rejects at once with a retryable RAFT_VERSION", async (leader) => {
    const cluster = await Cluster.start(() => plainCounter())
    await cluster.deploy(moving(), ['b', 'c'])
    await cluster.lead(leader)
    for (const id of ['b', 'c']) {
      const error = await errorOf(cluster.calls(id).add!(1))
      expect(error).toMatchObject({ code: 'RAFT_VERSION', outcome: 'rejected', retryable: true })
      await cluster.settled(cluster.node(id).propose(1))
    }
    await cluster.compare()
    await cluster.expectEverywhere({ count: 2 })
    expect(cluster.counted).toEqual(['b RAFT_VERSION', 'c RAFT_VERSION'])
    expect(cluster.lines.filter((line) => line.includes('ransaction'))).toEqual([])
  })

  it('a call on a member that is still catching up rejects once it knows the version', async () => {
    const cluster = await Cluster.start(() => plainCounter())
    await cluster.crash('c')
    await cluster.boot('c', moving()())
    expect(await cluster.failure('c', 'add', 1)).toMatchObject({ code: 'RAFT_VERSION', retryable: true })
  })

  it('a release without transactions restores the snapshots, and replays the log', async () => {
    const cluster = await Cluster.start(() => plainCounter())
    await cluster.restart('c', moving()())
    await cluster.lead('c')
    await cluster.settled(cluster.node('c').propose(1))
    await cluster.compact('c')
    await cluster.settled(cluster.node('c').propose(1))
    await cluster.restart('c')
    await cluster.compare()
    await cluster.expectEverywhere({ count: 2 })
  })

  it('an old command that looks like a batch still goes to `apply`', async () => {
    const apply = (state: CounterState): number => add(state, 1)
    const cluster = await Cluster.start(() => plainCounter({ apply }))
    await cluster.settled(cluster.node('a').propose({ $transactions: 1, calls: 'none' }))
    await cluster.deploy(moving({ apply }))
    await cluster.compare()
    await cluster.restart('b')
    expect(await cluster.call('b', 'add', 1)).toBe(2)
  })
})

describe('from `since` on', () => {
  it('calls and commands work on every member, and members that replay agree with those that restore', async () => {
    const cluster = await moved()
    for (const id of IDS) {
      await cluster.call(id, 'add', 10)
      await cluster.settled(cluster.node(id).propose(100))
    }
    await cluster.compact('b')
    await cluster.deploy(moving(), ['b', 'c'])
    await cluster.call('c', 'add', 10)
    await cluster.compare()
    await cluster.expectEverywhere({ count: 341 })
  })

  it('a call on a member that is still catching up waits, and is not refused for the old version', async () => {
    const cluster = await moved()
    await cluster.crash('c')
    await cluster.boot('c')
    expect(await cluster.call('c', 'add', 1)).toBe(2)
  })

  // Hazard: H136
  it('a command that is appended before a batch voids it, and its calls run again', async () => {
    const cluster = await moved()
    const copy = (state: CounterState): number => (state.copy = state.count)
    await cluster.restart('a', counter({ copy }, { apply: add, version: 2, since: 2 }))
    await cluster.lead('a')
    const calls = [track(cluster.node('a').propose(100)), track(cluster.calls('a').copy!())]
    expect((await cluster.endings(...calls))[1]).toBe(101)
    await cluster.expectEverywhere({ count: 101, copy: 101 })
  })

  it('a batch that is computed during an asynchronous `apply` is void', async () => {
    const release = Promise.withResolvers<void>()
    const apply = async (state: CounterState, by: number): Promise<void> => {
      add(state, by)
      await release.promise
      add(state, by)
    }
    const cluster = await Cluster.start(() => counter({ read: (state) => state.count }, { apply, since: 1 }))
    const command = track(cluster.node('a').propose(1))
    await cluster.until(() => cluster.machine('a').state.count === 1)
    const call = track(cluster.calls('b').read!())
    await cluster.clock.run(20)
    release.resolve()
    expect((await cluster.endings(command, call))[1]).toBe(2)
  })

  it('a call that steady commands starve has no effect, and calls work again when they end', async () => {
    const cluster = await moved()
    const commands = [cluster.node('a').propose(0)]
    const call = track(cluster.calls('a').add!(1, { timeoutMs: 50 }))
    while (call.ending === 'pending') {
      await cluster.clock.run(1)
      commands.push(cluster.node('a').propose(0))
    }
    await cluster.settled(Promise.all(commands))
    expect(call.ending).toMatch(/^RAFT_TIMEOUT/)
    expect(await cluster.call('a', 'add', 0, PATIENT)).toBe(1)
  })

  it.each(['propose', 'proposeMany', 'a session'])('%s refuses a command that imitates a batch', async (way) => {
    const cluster = await moved()
    const node = cluster.node('b')
    const forged = {
      $transactions: 1,
      term: node.status().currentTerm,
      revision: 1,
      skippedAt: 0,
      fields: '',
      calls: '[',
    }
    const proposer = way === 'a session' ? await cluster.settled(node.openSession()) : node
    const proposal = way === 'proposeMany' ? node.proposeMany([1, forged]) : proposer.propose(forged)
    expect(await errorOf(cluster.settled<unknown>(proposal))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    await cluster.expectEverywhere({ count: 1 })
  })

  it('`beforePropose` and `addsData` see only commands', async () => {
    const seen = new Set<unknown>()
    const record = (command: unknown): unknown => (seen.add(command), command)
    const cluster = await moved({ beforePropose: record, addsData: record })
    await cluster.call('b', 'add', 1)
    await cluster.settled(cluster.node('b').propose(5))
    expect(seen).toEqual(new Set([5]))
  })

  it('a new field that a new leader uses reaches the members of the older release', async () => {
    const cluster = await moved()
    const initialState = { count: 0, rows: new Map(), tags: new Set() }
    const tag = (state: CounterState): number => state.tags.add('x').size
    await cluster.restart('c', counter({ tag }, { initialState, apply: add, version: 2, since: 2 }))
    await cluster.lead('c')
    expect(await cluster.call('c', 'tag')).toBe(1)
    await cluster.compare()
    await cluster.expectEverywhere({ tags: new Set(['x']) })
  })

  it('a leader that has restored a frozen record changes it on the members that have replayed it', async () => {
    const apply = (state: CounterState): void => {
      state.newest = Object.freeze({ cents: 1 })
      state.rows.set(1, state.newest)
    }
    const bump = (state: CounterState): number => ++state.rows.get(1).cents
    const cluster = await Cluster.start(() => counter({ bump }, { apply, since: 1 }))
    await cluster.settled(cluster.node('a').propose(1))
    await cluster.compact('a')
    await cluster.restart('a')
    await cluster.lead('a')
    expect(await cluster.call('a', 'bump')).toBe(2)
    await cluster.compare()
    await cluster.expectEverywhere([2, 2], ({ state }) => [state.rows.get(1).cents, state.newest.cents])
  })

  it('an initial state that is too large for the log stays allowed', async () => {
    const initialState = { count: 0, text: 'x'.repeat(5_000) }
    const program = () => counter({}, { initialState, apply: add, since: 1 })
    const cluster = await Cluster.start(program, { node: { limits: { commandBytes: 4_096 } } })
    await cluster.call('b', 'add', 1)
    await cluster.expectEverywhere({ ...initialState, count: 1 })
  })
})

describe('removing `apply`', () => {
  const final = () => counter({}, { version: 2 })

  it('it can go once snapshots cover its commands, and `propose` is refused from then on', async () => {
    const cluster = await moved()
    await cluster.call('b', 'add', 1, { idempotencyKey: 'k' })
    for (const id of IDS) await cluster.compact(id)
    await cluster.deploy(final, ['b', 'c'])
    await cluster.lead('b')
    expect(await cluster.call('a', 'add', 1, { idempotencyKey: 'k' })).toBe(2)
    expect(await cluster.call('c', 'add', 1)).toBe(3)
    await cluster.compare()
    await cluster.expectEverywhere({ count: 3 })
    const refusal = { code: 'RAFT_INVALID_OPTION', message: expect.stringContaining('through') }
    expect(await errorOf(cluster.node('b').propose(1))).toMatchObject(refusal)
  })

  it('a member that still has to replay a command stops with advice, and starts again with `apply`', async () => {
    const cluster = await moved()
    const error = await errorOf(cluster.restart('c', final()))
    expect(error.message).toMatch(/no `apply`.*data is intact/)
    expect(cluster.fatal.splice(0)).toEqual(['c RAFT_VERSION'])
    await cluster.restart('c')
    await cluster.expectEverywhere({ count: 1 })
  })
})
