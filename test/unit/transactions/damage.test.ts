// A wrong value that a transaction replaces doesn't spread: the member that has it is outvoted.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { AGREED_STATE_MARKER } from '../../../src/node/failures/markers.js'
import { errorOf } from '../../support/test-cluster.js'
import { Cluster, ELECTION_MS, IDS, PATIENT, track } from './cluster.js'
import { add, counter, type CounterState } from './counter.js'

/** Returns a cluster that has agreed on a count of 1, in which one member then has a wrong one. */
async function damaged(id: string, options: object = {}): Promise<Cluster> {
  const cluster = await Cluster.start(() => counter({}, options))
  await cluster.call('a', 'add', 1)
  await cluster.compare()
  cluster.machine(id).state.count = 500
  return cluster
}

async function expectOutvoted(cluster: Cluster, id: string): Promise<void> {
  await cluster.until(() => cluster.fatal.length > 0)
  await cluster.compare()
  expect(cluster.fatal.splice(0)).toEqual([`${id} RAFT_DIVERGED`])
}

describe.each([
  ['hashed fields', {}],
  ['a digest that misses the damage', { digest: () => 'constant' }],
])('with %s', (_, options) => {
  // Hazard: H137
  it("a damaged follower's sent calls are unknown, take effect once, and only it stops", async () => {
    const cluster = await damaged('b', options)
    const onB = cluster.calls('b')
    // It gets the batch together with the next term's first one, which otherwise proves that a call had no effect.
    cluster.isLost = (_, __, to) => to === 'b'
    const calls = [onB.put!([1, 1], PATIENT), onB.add!(1, PATIENT), onB.put!([2, 2], PATIENT)].map(track)
    await cluster.until(() => cluster.machine('c').state.count === 2)
    await cluster.lead('c')
    cluster.heal()
    expect(await cluster.endings(...calls)).toEqual([undefined, 'RAFT_DIVERGED unknown', 'RAFT_DIVERGED unknown'])
    await expectOutvoted(cluster, 'b')
    expect(await cluster.call('a', 'add', 0)).toBe(2)
  })

  it("a damaged leader's value reaches no follower, and only it stops", async () => {
    const cluster = await damaged('a', options)
    expect(await cluster.endings(track(cluster.calls('b').add!(1, PATIENT)))).toEqual(['RAFT_DIVERGED unknown'])
    await expectOutvoted(cluster, 'a')
    expect(await cluster.call('b', 'add', 1, PATIENT)).toBe(2)
    await cluster.expectEverywhere({ count: 2 })
  })
})

it('a member that has skipped refuses calls and reads for as long as no majority has its record', async () => {
  const cluster = await damaged('b')
  cluster.isLost = ({ type }) => type.startsWith('digest')
  await cluster.call('a', 'add', 1)
  for (const ms of [5, 40 * ELECTION_MS]) {
    await cluster.clock.run(ms)
    expect(await cluster.failure('b', 'add', 1)).toMatchObject({ code: 'RAFT_DIVERGED', outcome: 'rejected' })
    expect((await errorOf(cluster.settled(cluster.node('b').read(() => 0)))).code).toBe('RAFT_DIVERGED')
  }
  expect(cluster.machine('a').state.count).toBe(2)
})

it("a damaged leader's later batches are void on the members that have skipped one", async () => {
  const cluster = await damaged('a', {
    transactions: { add, copy: (state: CounterState) => (state.copy = state.count) },
  })
  cluster.isLost = ({ type }) => type.startsWith('digest')
  const calls = [track(cluster.calls('a').add!(1))]
  await cluster.clock.run(0)
  calls.push(track(cluster.calls('a').copy!()))
  expect(await cluster.endings(...calls)).toEqual([501, 501])
  cluster.heal()
  await expectOutvoted(cluster, 'a')
  await cluster.expectEverywhere([1, undefined], ({ state }) => [state.count, state.copy])
})

it('a key whose call the majority has skipped is free for the retry', async () => {
  const cluster = await damaged('a')
  const options = { idempotencyKey: 'k', ...PATIENT }
  await cluster.failure('b', 'add', 1, options)
  await expectOutvoted(cluster, 'a')
  expect(await cluster.call('b', 'add', 1, options)).toBe(2)
})

it('a member that replays a skipped batch skips it too, and serves', async () => {
  const cluster = await damaged('a')
  await cluster.failure('b', 'add', 1, PATIENT)
  await expectOutvoted(cluster, 'a')
  await cluster.restart('a')
  await cluster.restart('c')
  for (const id of IDS) await cluster.call(id, 'add', 1, PATIENT)
  await cluster.expectEverywhere({ count: 4 })
})

it('a change of a record that only the leader has stops no follower', async () => {
  const cluster = await Cluster.start(() => counter({ bump: (state) => ++state.rows.get(1).cents }))
  await cluster.compare()
  cluster.machine('a').state.rows.set(1, { cents: 0 })
  await cluster.failure('b', 'bump', undefined, PATIENT)
  await expectOutvoted(cluster, 'a')
  await cluster.expectEverywhere({ rows: new Map() })
})

it("a change through a reference to the state that bypasses the view isn't replicated, and its member is outvoted", async () => {
  const cluster = await Cluster.start(() => {
    const machine = counter({ sneak: (view) => void ((view.count += 1), (state.count = 500)) })
    const { state } = machine
    return machine
  })
  await cluster.compare()
  await cluster.failure('b', 'sneak', undefined, PATIENT)
  await expectOutvoted(cluster, 'a')
  await cluster.expectEverywhere({ count: 0 })
})

it('a sole member whose replay skips effects logs that calls are lost, until a snapshot covers them', async () => {
  const cluster = await Cluster.start(undefined, { ids: ['a'] })
  const reports = () => cluster.lines.splice(0).filter((line) => line.includes("didn't fit"))
  await cluster.call('a', 'add', 1)
  cluster.machine('a').state.count = 500
  await cluster.call('a', 'add', 1)
  await cluster.call('a', 'put', [1, 1])
  await cluster.crash('a')
  // A killed process has stored no answer that covers those calls.
  await cluster.storages.get('a')!.logStore.markers!.write(AGREED_STATE_MARKER, null)
  await cluster.boot('a')
  await cluster.expectEverywhere({ count: 1, rows: new Map() })
  expect(reports()).toEqual([expect.stringContaining('lost')])
  await cluster.compact('a')
  await cluster.restart('a')
  expect(reports()).toEqual([])
})
