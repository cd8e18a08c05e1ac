// The default comparison of a `Map`, `Set` or array that is too large to hash whole.
import { diagnose, type Message } from 'helios-raft'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { WINDOW } from '../../../../src/node/digests/state-hashes.js'
import { MAX_OBJECT_KEYS } from '../../../../src/node/digests/window-hash.js'
import { ComparedCluster, IDS, PLACEMENTS } from '../../../support/compared-cluster.js'
import {
  BEFORE_NEWEST,
  createShop,
  holding,
  ordersOf,
  PASS_ROUNDS,
  RECORD_COUNT,
} from '../../../support/large-fields.js'

/** Returns the positions of `orders` that each member hashes from now on. */
function watchHashed(cluster: ComparedCluster): Map<string, Set<number>> {
  const hashed = new Map<string, Set<number>>()
  let window: Extract<Message, { type: 'digestRequest' }>['pathWindow']
  cluster.rewrite = (message, from) => {
    if (message.type === 'digestRequest') window = message.pathWindow
    if (message.type !== 'digestResponse' || !message.hashes?.some(([key]) => key === WINDOW.keys)) return message
    const positions = hashed.get(from) ?? new Set()
    for (let at = window!.start; at < Math.min(RECORD_COUNT, window!.start + window!.count); at++) positions.add(at)
    hashed.set(from, positions)
    return message
  }
  return hashed
}

const C_DIFFERS = { groups: [['a', 'b'], ['c']], fields: ['orders'], agreedIndex: 0 }

describe('a wrong record in a large field', () => {
  it('one wrong record among 100,000 is reported within one pass of the windows', async () => {
    const orderOf = (id: number) => ({ id, customer: `customer-${id % 977}`, cents: id, status: 'paid', note: null })
    const { cluster, stateOf, divergence } = await holding(() => ({
      orders: new Map(Array.from({ length: 100_000 }, (_, id) => [`order-${id}`, orderOf(id)])),
    }))
    stateOf('c').orders.get('order-61234')!.cents += 1
    // About 20,000 of these records fit into a window.
    await cluster.rounds(6)
    expect(divergence()).toMatchObject(C_DIFFERS)
  })

  it('wrong records throughout a large Map are reported within three rounds of their creation', async () => {
    const shops = { a: createShop(), b: createShop(), c: createShop() }
    const cluster = await new ComparedCluster('alone').start((id) => ({ main: shops[id as 'a'] }))
    await cluster.propose(RECORD_COUNT)
    for (const order of shops.c.state.orders.values()) order.cents += 1
    await cluster.rounds(3)
    expect(cluster.node('a').status().divergence).toMatchObject(C_DIFFERS)
  })

  it.each([0, 1_234, BEFORE_NEWEST])(
    'a wrong record at position %i of a Map stays reported until it is repaired',
    async (position) => {
      const { cluster, stateOf, divergence } = await holding(() => ({ orders: new Map(ordersOf()) }))
      stateOf('c').orders.get(position)!.cents += 1
      await cluster.rounds(PASS_ROUNDS + 1)
      for (let round = 0; round < PASS_ROUNDS; round++) {
        expect(divergence()).toMatchObject(C_DIFFERS)
        await cluster.rounds(1)
      }
      expect(diagnose(cluster.statuses)).toMatchObject([{ kind: 'diverged', severity: 'error' }])
      stateOf('c').orders.get(position)!.cents -= 1
      await cluster.rounds(PASS_ROUNDS)
      expect([divergence(), cluster.errors, cluster.lines.length]).toEqual([null, [], 1])
    },
  )

  it('a wrong record stays reported while deletions move it through the windows', async () => {
    const { cluster, stateOf, divergence } = await holding(() => ({ orders: new Map(ordersOf()) }))
    stateOf('c').orders.get(1_500)!.cents += 1
    await cluster.rounds(PASS_ROUNDS + 1)
    for (let oldest = 0; oldest < 600; oldest += 30) {
      for (const id of IDS) for (let key = oldest; key < oldest + 30; key++) stateOf(id).orders.delete(key)
      await cluster.rounds(1)
      expect(divergence()).toMatchObject(C_DIFFERS)
    }
  })

  it('a divergence stays reported while its member is away, and the other members are still compared', async () => {
    const { cluster, stateOf, divergence } = await holding(() => ({ orders: new Map(ordersOf()) }))
    stateOf('c').orders.get(100)!.cents += 1
    await cluster.rounds(PASS_ROUNDS + 1)
    cluster.network.partition(['a', 'b'], ['c'])
    await cluster.rounds(PASS_ROUNDS + 1)
    expect(divergence()).toMatchObject(C_DIFFERS)
    stateOf('b').orders.get(1_500)!.cents += 1
    await cluster.rounds(PASS_ROUNDS + 1)
    expect(divergence()?.groups).toEqual([['a'], ['b']])
  })

  it('two swapped items of a large array are reported, although another large field is compared in turns', async () => {
    const { cluster, stateOf, divergence } = await holding(() => ({ other: new Map(ordersOf()), orders: ordersOf() }))
    const { orders } = stateOf('c')
    orders.splice(1_500, 2, orders[1_501]!, orders[1_500]!)
    await cluster.rounds(2 * PASS_ROUNDS + 3)
    expect(divergence()).toMatchObject(C_DIFFERS)
  })

  it('a wrong record is reported although every record refers to its Map', async () => {
    const { cluster, stateOf, divergence } = await holding(() => {
      const orders = new Map(ordersOf())
      for (const order of orders.values()) Object.assign(order, { orders })
      return { orders }
    })
    stateOf('c').orders.get(5)!.cents += 1
    await cluster.rounds(PASS_ROUNDS + 1)
    expect(divergence()).toMatchObject(C_DIFFERS)
  })

  it('a divergence in a window ends when the field becomes empty', async () => {
    const { cluster, stateOf, divergence } = await holding(() => ({ orders: new Map(ordersOf()) }))
    for (const order of stateOf('c').orders.values()) order.cents += 1
    await cluster.rounds(2)
    expect(divergence()).not.toBeNull()
    for (const id of IDS) stateOf(id).orders.clear()
    await cluster.rounds(1)
    expect(divergence()).toBeNull()
  })
})

describe("a difference in a window, under onDivergence: 'stop'", () => {
  const holdingOrders = () => holding(() => ({ orders: new Map(ordersOf()) }), { onDivergence: 'stop' })

  it('an outvoted member stops and stays off, because a replay checks no window', async () => {
    const { cluster, stateOf, divergence } = await holdingOrders()
    stateOf('c').orders.get(1_234)!.cents += 1
    await cluster.rounds(PASS_ROUNDS + 1)
    expect(cluster.errors).toMatchObject([{ code: 'RAFT_DIVERGED', message: expect.stringContaining("'orders'") }])
    await expect(cluster.restart('c', { main: createShop() })).rejects.toThrow(/'c' stays off.*'orders'/)
    await cluster.rounds(PASS_ROUNDS)
    expect(divergence()).toMatchObject(C_DIFFERS)
  })

  it('without a majority, the members refuse until that same window agrees, also under a new leader', async () => {
    const { cluster, stateOf } = await holdingOrders()
    const comparisons = () => cluster.statuses.map(({ comparison }) => comparison)
    stateOf('b').orders.get(1_234)!.cents += 1
    stateOf('c').orders.get(1_234)!.cents += 2
    await cluster.rounds(PASS_ROUNDS + 1)
    await cluster.settled(cluster.node('a').transferLeadership('b'))
    for (let round = 0; round < 10; round++) {
      await cluster.rounds(1 / 5)
      expect(comparisons()).toEqual(IDS.map(() => 'contradicted'))
    }
    stateOf('b').orders.get(1_234)!.cents -= 1
    stateOf('c').orders.get(1_234)!.cents -= 2
    await cluster.rounds(1 / 4)
    expect([comparisons(), cluster.errors]).toEqual([IDS.map(() => undefined), []])
  })
})

describe('the choice of windows', () => {
  it('every record is hashed within one pass, although the leader changes after each comparison', async () => {
    const { cluster } = await holding(() => ({ orders: new Map(ordersOf()) }))
    await cluster.rounds(1)
    const hashed = watchHashed(cluster)
    for (let round = 0; round < PASS_ROUNDS; round++) {
      await cluster.lead('ba'[round % 2]!)
      await cluster.rounds(1)
    }
    expect(hashed.get('c')?.size).toBe(RECORD_COUNT)
  })

  it('a follower for which equal records cost more abstains, and then gets windows that it can hash', async () => {
    // The others hash their shared object once, so that only c is past the limit.
    const shared = { text: 'x'.repeat(8_000) }
    const { cluster } = await holding((id) => ({
      orders: Array.from({ length: RECORD_COUNT }, () => (id === 'c' ? { ...shared } : shared)),
    }))
    const hashed = watchHashed(cluster)
    await cluster.rounds(PASS_ROUNDS + 2)
    expect([hashed.get('c')?.size, cluster.lines]).toEqual([RECORD_COUNT, []])
  })

  it('a record that is past the limit by itself is passed over and reported, and the others are compared', async () => {
    const { cluster, stateOf, divergence } = await holding(() => ({
      orders: new Map(ordersOf(100)).set(1, { cents: 0, text: 'x'.repeat(6_000_000) }),
    }))
    await cluster.rounds(5)
    stateOf('c').orders.get(2)!.cents += 1
    await cluster.rounds(5)
    expect(divergence()).toMatchObject(C_DIFFERS)
    expect(diagnose(cluster.statuses).slice(1)).toMatchObject([
      { severity: 'advice', cause: expect.stringMatching(/'orders'.* a record in it was too large/), members: IDS },
    ])
  })
})

describe('correct members with a large field', () => {
  it.each(PLACEMENTS)('writes and a restored member raise no alarm (%s)', async (placement) => {
    const cluster = await new ComparedCluster(placement).start(() => ({ main: createShop() }))
    await cluster.propose(RECORD_COUNT)
    const hashed = watchHashed(cluster)
    for (let round = 0; round < 2 * PASS_ROUNDS; round++) {
      if (round === 4) {
        await cluster.settled(cluster.node('c').takeSnapshot())
        await cluster.restart('c', { main: createShop() })
      }
      for (let write = 0; write < 20; write++) await cluster.propose(3).then(() => cluster.rounds(1 / 20))
    }
    expect(hashed.get('c')?.size).toBe(RECORD_COUNT)
    expect([cluster.lines, cluster.alarms, diagnose(cluster.statuses)]).toEqual([[], [], []])
  })

  it.each([
    { type: 'Map', create: (entries: [number, object][]) => new Map(entries) },
    { type: 'Set', create: (entries: [number, object][]) => new Set(entries) },
  ])('another order of a large $type is only advice, which ends once the order is the same', async ({ create }) => {
    const { cluster, stateOf, divergence } = await holding(
      (id) => ({
        orders: create(id === 'c' ? ordersOf().reverse() : ordersOf()),
      }),
      { onDivergence: 'stop' },
    )
    for (let round = 0; round < PASS_ROUNDS; round++) {
      await cluster.rounds(1)
      expect(divergence()).toBeNull()
    }
    expect(diagnose(cluster.statuses)).toMatchObject([
      {
        kind: 'uncomparedField',
        severity: 'advice',
        cause: expect.stringMatching(/'orders'.*another order: a, b \| c/),
      },
    ])
    expect(cluster.lines).toMatchObject([{ node: 'a', field: 'orders' }])
    stateOf('c').orders = create(ordersOf())
    await cluster.rounds(PASS_ROUNDS)
    expect(diagnose(cluster.statuses)).toEqual([])
  })

  it("a late answer in an idle cluster isn't taken for that of the current window", async () => {
    const { cluster } = await holding(() => ({ orders: ordersOf() }), { onDivergence: 'stop' })
    let previous: Message | undefined
    cluster.rewrite = (message, from) => {
      if (from !== 'c' || message.type !== 'digestResponse') return message
      const late = previous ?? message
      previous = message
      return late
    }
    await cluster.rounds(3)
    expect([cluster.lines, diagnose(cluster.statuses)]).toEqual([[], []])
  })

  it('members with the same order are still compared beside one with another', async () => {
    const { cluster, stateOf, divergence } = await holding((id) => ({
      orders: new Map(id === 'a' ? ordersOf().reverse() : ordersOf()),
    }))
    stateOf('c').orders.get(3)!.cents += 1
    await cluster.rounds(PASS_ROUNDS + 1)
    expect(divergence()?.groups).toEqual([['b'], ['c']])
  })
})

it('without a logger, each member prints once which fields are not compared, and diagnose gives advice for each', async () => {
  const print = vi.spyOn(console, 'error').mockImplementation(() => {})
  onTestFinished(() => print.mockRestore())
  const { exitCode } = process
  const { cluster } = await holding(
    () => ({
      text: 'x'.repeat(6_000_000),
      byId: Object.fromEntries(ordersOf(MAX_OBJECT_KEYS + 1)),
      orders: new Map(ordersOf()),
    }),
    { logger: undefined },
  )
  await cluster.rounds(PASS_ROUNDS)
  const printed = print.mock.calls.map(([line]) => /not compared.*field=(\w+)/.exec(line)?.[1])
  expect(printed.sort()).toEqual(['byId', 'byId', 'byId', 'text', 'text', 'text'])
  expect(diagnose(cluster.statuses)).toMatchObject([
    { severity: 'advice', cause: expect.stringContaining("'text'"), members: IDS },
    { severity: 'advice', cause: expect.stringContaining("'byId'"), members: IDS },
  ])
  expect(process.exitCode).toBe(exitCode)
})
