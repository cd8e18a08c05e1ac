// The default comparison of large containers inside a field: each wrong record is found, and no order of keys stops a member.
import { diagnose } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { hashOfText, MAX_COST, StructuralHash } from '../../../../src/node/digests/structural-hash.js'
import { MAX_KEY_PATHS, MAX_PATH_LENGTH, WindowHasher } from '../../../../src/node/digests/window-hash.js'
import { ComparedCluster, IDS } from '../../../support/compared-cluster.js'
import {
  BEFORE_NEWEST,
  createShapedShop,
  holding,
  ordersOf,
  RECORD_COUNT,
  SHAPES,
} from '../../../support/large-fields.js'

/** A pass over the slowest shape: three tenants, each with two levels to enter and leave. */
const PASS_ROUNDS = 16
const C_DIFFERS = { groups: [['a', 'b'], ['c']], fields: ['orders'] }
const STOP = { onDivergence: 'stop' }

async function startShops(shape: string) {
  const shops = { a: createShapedShop(shape), b: createShapedShop(shape), c: createShapedShop(shape) }
  const cluster = await new ComparedCluster('alone').start((id) => ({ main: shops[id as 'a'] }))
  await cluster.propose(RECORD_COUNT)
  await cluster.rounds(2)
  return { cluster, groupOfC: (id: number) => SHAPES[shape]!.groupOf(shops.c.state.orders, id) }
}

describe.each(Object.keys(SHAPES))('records that are grouped as: %s', (shape) => {
  it.each([
    [0, 0],
    [1, 333],
    [2, -1],
  ])('a wrong record of tenant %i at position %i stops its member within a pass', async (tenant, position) => {
    const { cluster, groupOfC } = await startShops(shape)
    const wrong = [...groupOfC(tenant).values()].at(position)!
    wrong.cents += 1
    await cluster.rounds(PASS_ROUNDS)
    expect(cluster.node('a').status().divergence).toMatchObject(C_DIFFERS)
    expect(cluster.errors).toMatchObject([{ code: 'RAFT_DIVERGED' }])
  })

  it("a missing first record stops its member, although it shifts all its container's windows", async () => {
    const { cluster, groupOfC } = await startShops(shape)
    const group = groupOfC(1)
    if (Array.isArray(group)) group.shift()
    else group.delete(group.keys().next().value!)
    await cluster.rounds(PASS_ROUNDS)
    expect(cluster.node('a').status().divergence).toMatchObject(C_DIFFERS)
  })

  it('writes, a restored member and a new leader raise no alarm, and leave nothing uncompared', async () => {
    const { cluster } = await startShops(shape)
    for (let round = 0; round < 2 * PASS_ROUNDS; round++) {
      if (round === 5) {
        await cluster.settled(cluster.node('c').takeSnapshot())
        await cluster.restart('c', { main: createShapedShop(shape) })
      }
      if (round === 9) await cluster.lead('b')
      for (let write = 0; write < 4; write++) await cluster.propose(1).then(() => cluster.rounds(1 / 4))
    }
    expect([cluster.lines, cluster.alarms, diagnose(cluster.statuses)]).toEqual([[], [], []])
  })
})

describe('another order of keys', () => {
  const inOrder = <Item>(items: Item[], isReversed: boolean) => (isReversed ? items.toReversed() : items)
  /** Each tenant has the same ids with other values, so only the key path tells their records apart. */
  const tenantOf = (name: number, { fields = false, records = false }) => {
    const orders = ordersOf(700).map(([id, order]) => [id, { ...order, cents: name }] as const)
    const entries = Object.entries({ open: new Map(inOrder(orders, records)), paid: new Map(ordersOf(700)), name })
    return Object.fromEntries(inOrder(entries, fields))
  }
  const tenantsOf = (reversed: Record<string, boolean>) =>
    new Map(inOrder([1, 2], reversed['tenants'] ?? false).map((name) => [name, tenantOf(name, reversed)]))

  it.each(['tenants', 'fields', 'records'])('among the %s stops no member', async (level) => {
    const { cluster, divergence } = await holding((id) => ({ orders: tenantsOf({ [level]: id === 'c' }) }), STOP)
    await cluster.rounds(2 * PASS_ROUNDS)
    expect([divergence(), cluster.alarms]).toEqual([null, []])
  })

  it("among an object's fields hides no wrong record", async () => {
    const { cluster, stateOf, divergence } = await holding((id) => ({ orders: tenantsOf({ fields: id === 'c' }) }))
    const open = stateOf('c').orders.get(2)!['open'] as Map<number, { cents: number }>
    open.get(600)!.cents += 1
    await cluster.rounds(2 * PASS_ROUNDS)
    expect(divergence()).toMatchObject(C_DIFFERS)
  })

  it('inside a record whose objects share a cycle changes the hash of the keys, so that the values are not compared', () => {
    const hashesOf = (isReversed: boolean) => {
      const ann: Record<string, unknown> = { name: 'ann' }
      const bob = { name: 'bob', friend: ann }
      ann['friend'] = bob
      const value = new Map([['team', new Map(inOrder(Object.entries({ ann, bob }), isReversed))]])
      return new WindowHasher().hash({ state: {}, value }, { key: 0, path: [], start: 0, count: 1 }, 100)!.hashes!
    }
    expect(hashesOf(true).records).not.toBe(hashesOf(false).records)
    expect(hashesOf(true).keys).not.toBe(hashesOf(false).keys)
  })

  it('inside a record with references to its parent changes no hash', () => {
    const hashesOf = (isReversed: boolean) => {
      const team = new Map<string, object>()
      for (const name of inOrder(['ann', 'bob'], isReversed)) team.set(name, { name, team })
      return new WindowHasher().hash({ state: {}, value: [team] }, { key: 0, path: [], start: 0, count: 1 }, 100)!
        .hashes
    }
    expect(hashesOf(true)).toEqual(hashesOf(false))
  })
})

describe('the path of a window', () => {
  /** Hashes a record of an array, inside the first items of `depth` arrays. */
  function hash(hasher: WindowHasher, value: unknown, depth: number, start = 0, state = {}) {
    const path = Array.from({ length: depth }, () => [0, new StructuralHash({}, 1).of(0) >>> 0] as const)
    return hasher.hash({ state, value }, { key: 0, path, start, count: 1 }, MAX_COST)!
  }
  const large = () => new Map(ordersOf(700))

  it('equal records under other outer keys have other hashes', () => {
    const hashesUnder = (tenant: string) => {
      const path = [[0, hashOfText(tenant) >>> 0] as const]
      const value = new Map([[tenant, new Map([[1, 2]])]])
      return new WindowHasher().hash({ state: {}, value }, { key: 0, path, start: 0, count: 1 }, MAX_COST)!.hashes!
    }
    expect(hashesUnder('a').keys).not.toBe(hashesUnder('b').keys)
    expect(hashesUnder('a').records).not.toBe(hashesUnder('b').records)
  })

  it('a wrong record in a nested Map stays reported through a pass, and until it is repaired', async () => {
    const { cluster, stateOf, divergence } = await holding(() => ({ orders: { a: large(), b: large(), c: 1 } }))
    stateOf('c').orders.a.get(600)!.cents += 1
    await cluster.rounds(PASS_ROUNDS / 2)
    for (let round = 0; round < PASS_ROUNDS / 2; round++) {
      expect(divergence()).toMatchObject(C_DIFFERS)
      await cluster.rounds(1)
    }
    stateOf('c').orders.a.get(600)!.cents -= 1
    await cluster.rounds(PASS_ROUNDS / 2)
    expect([divergence(), cluster.lines.length]).toEqual([null, 1])
  })

  it.each<[string, () => any, (tenants: any, round: number) => void]>([
    [
      'an object gains keys before it',
      () => ({ z: new Map(ordersOf()) }),
      (tenants, round) => (tenants[`t${round}`] = {}),
    ],
    [
      'a Map loses keys before it',
      () => new Map<unknown, unknown>(Array.from({ length: 100 }, (_, at) => [at, {}])).set('z', new Map(ordersOf())),
      (tenants, round) => tenants.delete(round),
    ],
  ])(
    'a wrong record near the end is found although its container moves before each comparison: %s',
    async (_, create, move) => {
      const { cluster, stateOf, divergence } = await holding(() => ({ orders: create() }))
      const { orders } = stateOf('c')
      const wrong = (orders.z ?? orders.get('z')).get(BEFORE_NEWEST)
      wrong.cents += 1
      for (let round = 0; round < PASS_ROUNDS; round++) {
        for (const id of IDS) move(stateOf(id).orders, round)
        await cluster.rounds(1)
      }
      expect(cluster.lines).toMatchObject([C_DIFFERS])
      expect(divergence()).toMatchObject(C_DIFFERS)
    },
  )

  it('a container that is deleted during its windows raises no alarm, and the pass continues', async () => {
    const { cluster, stateOf, divergence } = await holding(() => ({ orders: { a: large(), b: large() } }), STOP)
    await cluster.rounds(2)
    for (const id of IDS) Object.assign(stateOf(id).orders, { a: null })
    await cluster.rounds(3)
    expect([cluster.lines, diagnose(cluster.statuses)]).toEqual([[], []])
    stateOf('c').orders.b.get(5)!.cents += 1
    await cluster.rounds(PASS_ROUNDS / 2)
    expect(divergence()).toMatchObject(C_DIFFERS)
  })

  it.each([-1, 0, 1])('a large record %i levels past the longest path is entered only within it', (excess) => {
    const depth = MAX_PATH_LENGTH + excess - 1
    const value = Array.from({ length: depth }).reduce<unknown>((inner) => [inner], [large()])
    const { fitCount, largeKey } = hash(new WindowHasher(), value, depth)
    expect([fitCount, largeKey !== undefined]).toEqual([0, excess <= 0])
  })

  it('a large Map that all records share is entered through only the first few of them', () => {
    const hasher = new WindowHasher()
    const value = Array<object>(MAX_KEY_PATHS + 1).fill(large())
    const entered = [...value.keys(), 0].map((start) => hash(hasher, value, 0, start).largeKey !== undefined)
    expect(entered).toEqual([...Array(MAX_KEY_PATHS).fill(true), false, true])
  })

  it("a path that leads back to the state reaches none of the state's other fields", () => {
    const state = { added: 1 }
    expect(hash(new WindowHasher(), [state], 1, 0, state)).toEqual({ size: 0, capacity: 1 })
  })
})
