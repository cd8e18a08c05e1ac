// The default comparison of top-level keys that `initialState` lacks.
import { createStateMachine, diagnose } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { MAX_INHERITED_FIELDS } from '../../../../src/node/digests/added-keys.js'
import { MAX_FIELDS, StateHashes } from '../../../../src/node/digests/state-hashes.js'
import { ComparedCluster, IDS, PLACEMENTS } from '../../../support/compared-cluster.js'

/** A command stores an order under each of its ids. */
function createOrders({ initialState = {}, suffix = '', isReversed = false } = {}) {
  const main = createStateMachine({
    initialState: initialState as Record<string, unknown>,
    apply(state, ids: string[]) {
      for (const id of isReversed ? ids.toReversed() : ids) state[id === 'last' ? id + suffix : id] = { cents: 1 }
    },
  })
  return { main }
}

const idsOf = (length: number, prefix = 'order-') => Array.from({ length }, (_, at) => `${prefix}${at}`)
const wrongOnC = (id: string) => createOrders({ suffix: id === 'c' ? '-c' : '' })

describe('a key that differs', () => {
  it.each(PLACEMENTS)('stops its member, and is not named (%s)', { tags: 'slow' }, async (placement) => {
    const cluster = await new ComparedCluster(placement).start(wrongOnC)
    await cluster.propose(['last'])
    await cluster.compare()
    const fields = [placement === 'alone' ? '…' : 'main/…']
    expect(cluster.lines).toMatchObject([{ groups: [['a', 'b'], ['c']], fields }])
    expect(cluster.alarms).toContainEqual(expect.objectContaining({ code: 'RAFT_DIVERGED' }))
  })

  it.each([-1, 0, 1])('after a snapshot, is noticed only past the oldest keys (%i beyond)', async (excess) => {
    const cluster = await new ComparedCluster('alone').start(wrongOnC)
    await cluster.propose(idsOf(MAX_INHERITED_FIELDS + excess - 1))
    await cluster.settled(cluster.node('c').takeSnapshot())
    await cluster.propose(['last'])
    await cluster.compare()
    expect(cluster.node('a').status().divergence?.groups).toEqual(excess > 0 ? [['a', 'b'], ['c']] : undefined)
  })

  it('a differing key fails the replay check from a snapshot, also in a state with more keys than are compared as fields', async () => {
    const cluster = await new ComparedCluster('alone').start(() => createOrders())
    await cluster.propose(idsOf(2 * MAX_FIELDS))
    await cluster.settled(cluster.node('c').takeSnapshot())
    await cluster.propose(['last'])
    await cluster.compare()
    await expect(cluster.restart('c', wrongOnC('c'))).rejects.toThrow(/replay/i)
  })
})

describe.each([
  { type: 'no', ids: [] },
  { type: 'a few', ids: idsOf(3) },
  { type: 'many', ids: idsOf(100) },
  { type: 'many integer', ids: idsOf(100, '') },
])('correct members with $type added keys', { tags: 'slow' }, ({ ids }) => {
  it('raise no alarm although their snapshots hold the fields of different releases', async () => {
    const cluster = await new ComparedCluster('alone').start(() => createOrders())
    await cluster.propose(ids)
    for (const id of ['b', 'c']) {
      await cluster.restart(id, createOrders({ initialState: { [`triedOn-${id}`]: 0 } }))
      await cluster.compare()
      await cluster.settled(cluster.node(id).takeSnapshot())
      await cluster.restart(id, createOrders())
      await cluster.propose(['last'])
      await cluster.compare()
    }
    expect([cluster.lines, cluster.alarms, diagnose(cluster.statuses)]).toEqual([[], [], []])
  })

  it.each([
    ['swaps a field of initialState for another', { initialState: { added: 0 } }],
    ['declares an added key', { initialState: { dropped: 0, last: { cents: 1 } } }],
    ['adds the keys in another order', { initialState: { dropped: 0 }, isReversed: true }],
  ])('raise no alarm in a deployment that %s', async (_, options) => {
    const cluster = await new ComparedCluster('alone').start(() => createOrders({ initialState: { dropped: 0 } }))
    await cluster.propose([...ids, 'last'])
    await cluster.settled(cluster.node('b').takeSnapshot())
    for (const id of IDS) {
      await cluster.restart(id, createOrders(options))
      await cluster.lead('a')
      await cluster.propose([`${id}-1`, `${id}-2`])
      await cluster.compare()
    }
    expect([cluster.lines, cluster.alarms]).toEqual([[], []])
  })
})

it('the hashes of added keys count toward the limit of fields', () => {
  const { main } = createOrders()
  for (const id of idsOf(2 * MAX_FIELDS)) main.state[id] = 0
  const hashes = new StateHashes(
    { given: main, diskStates: new Map() },
    () => {},
    () => false,
  )
  expect(hashes.compute(500).size).toBe(2 * MAX_FIELDS)
})
