// The layers above the node, on long or slow links.
import { describe, expect, it } from 'vitest'
import { type FarCluster, GUIDE_TIMINGS, paddedState, startFarCluster } from '../../support/far-cluster.js'

const REGIONS = { roundTrips: { ab: 80, ac: 80, bc: 80 }, node: GUIDE_TIMINGS }
const VALUE = new Uint8Array(16_000)

const withState = () => ({ states: { own: paddedState(1) } })

/** Has 256 callers make 1,536 writes in all, and returns how long that took in ms. */
function load(world: FarCluster, write: (caller: number) => Promise<unknown>): Promise<number> {
  const call = async (caller: number) => {
    for (let count = 0; count < 6; count++) await write(caller)
  }
  return world.timed(Promise.all(Array.from({ length: 256 }, (_, caller) => call(caller))))
}

describe('throughput', () => {
  it.each(['a', 'b'])('map writes of 16 kB on %s get 0.4 of the node’s throughput across regions', async (id) => {
    const plain = await startFarCluster(REGIONS)
    const nodeMs = await plain.settled(load(plain, () => plain.node(id).propose(VALUE)))
    const world = await startFarCluster({ ...REGIONS, cluster: () => ({}) })
    const pages = world.clusters[id]!.map('pages')
    const mapMs = await world.settled(load(world, (caller) => pages.set(`page ${caller}`, VALUE)))
    expect(nodeMs / mapMs).toBeGreaterThan(0.4)
  })

  it('commands of 16 kB for an application’s state get 0.4 of the node’s throughput across regions', async () => {
    const plain = await startFarCluster(REGIONS)
    const nodeMs = await plain.settled(load(plain, () => plain.node('b').propose(VALUE)))
    const world = await startFarCluster({ ...REGIONS, cluster: withState })
    const state = world.clusters['b']!.state('own')
    await world.settled(state.propose(0))
    expect(nodeMs / (await world.settled(load(world, () => state.propose(VALUE))))).toBeGreaterThan(0.4)
  })

  it('a process keeps its role while it sends 12 MB through an uplink of 2 Mbit/s', async () => {
    const world = await startFarCluster({ roundTrips: { ac: 40 }, cluster: withState })
    const signals: AbortSignal[] = []
    world.clusters['c']!.lead('role', ({ signal }) => {
      signals.push(signal)
      return new Promise((end) => signal.addEventListener('abort', () => end()))
    })
    await world.until(() => signals.length > 0)
    world.rates['ca'] = 250_000
    const state = world.clusters['c']!.state('own')
    const writes = Array.from({ length: 750 }, () => state.propose(VALUE, { timeoutMs: 100_000 }))
    await world.settled(Promise.all(writes))
    expect(signals.map(({ aborted }) => aborted)).toEqual([false])
  })
})

it.each(['abc', 'bac', 'bca'].flatMap((order) => [0, 1, 5, 40].map((gapMs) => [order, gapMs] as const)))(
  'processes log no warning when all of them close in the order %s, %i ms apart',
  async (order, gapMs) => {
    for (const layout of [{}, REGIONS]) {
      const world = await startFarCluster({ ...layout, cluster: () => ({}) })
      world.warnings.length = 0
      await world.stop(order, gapMs)
      expect(world.warnings).toEqual([])
    }
  },
)

it('a restarted process becomes ready although its round trip exceeds a tenth of aliveMs', async () => {
  const world = await startFarCluster({ cluster: () => ({ aliveMs: 5_000 }) })
  await world.settled(world.clusters['c']!.close())
  world.roundTrips['ac'] = world.roundTrips['bc'] = 600
  await world.settled(world.start('c'))
  await world.clock.run(20_000)
  expect(world.clusters['c']!.health().ready).toBe(true)
})
