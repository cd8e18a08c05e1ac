// What a Keyv store's reads see, what they cost, and how they fail, in virtual time.
import { Readable } from 'node:stream'
import { keyvStore } from 'helios-raft/cluster'
import { Keyv } from 'keyv'
import { Keyv as Keyv6 } from 'keyv-6'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'

/** How late messages reach the reading process, in ms. */
const DELAY_MS = 60

let sim: EngineCluster
let late: Process
let warnings: string[]

beforeEach(async () => {
  warnings = []
  const warn = (_: object, text: string): void => void warnings.push(text)
  sim = new EngineCluster(undefined, { logger: { debug() {}, info() {}, warn, error: warn } })
  await sim.startAll()
  late = sim.followers[0]!
  sim.delay(late, DELAY_MS)
})
afterEach(() => sim.stop())

const storeIn = ({ cluster }: Process, options = {}) => keyvStore(cluster.map('codes'), options)

async function durationOf(call: Promise<unknown>): Promise<number> {
  const beganAt = sim.clock.now()
  await sim.settled(call)
  return sim.clock.now() - beganAt
}

describe.each([
  [5, (process: Process) => new Keyv({ store: storeIn(process) })],
  [6, (process: Process) => new Keyv6({ store: storeIn(process) }) as unknown as Keyv],
])('Keyv %i', (version, keyvIn) => {
  it.each<[string, (keyv: Keyv) => Promise<unknown>, unknown]>([
    ['get', (keyv) => keyv.get('ada'), 4711],
    ['getMany', (keyv) => keyv.getMany(['ada', 'bob']), [4711, undefined]],
    ['getRaw', (keyv) => keyv.getRaw('ada'), { value: 4711 }],
    ['getManyRaw', (keyv) => keyv.getManyRaw(['ada']), [{ value: 4711 }]],
    ['has', (keyv) => keyv.has('ada'), true],
    ['hasMany', (keyv) => keyv.hasMany(['ada', 'bob']), [true, false]],
    ['iterator', (keyv) => Readable.from(keyv.iterator!(undefined)).toArray(), [['ada', 4711]]],
    ['clear', (keyv) => keyv.clear().then(() => keyv.has('ada')), false],
  ])(
    `Keyv ${version}'s %s sees the write that another process has just finished`,
    { tags: 'slow' },
    async (_, read, expected) => {
      await sim.settled(keyvIn(sim.leader).set('ada', 4711))
      expect(late.cluster.map('codes').size).toBe(0)
      expect(await sim.settled(read(keyvIn(late)))).toEqual(expected)
    },
  )

  it.each(['getMany', 'hasMany'] as const)(`Keyv ${version}'s %s takes one round trip`, async (method) => {
    expect(await durationOf(keyvIn(late)[method](['a', 'b', 'c']))).toBeLessThan(2 * DELAY_MS)
  })
})

it('a Keyv store with fresh: false reads the local copy, also without a majority', async () => {
  await sim.settled(storeIn(late).set('ada', 'old'))
  sim.cutOff(late)
  await sim.settled(storeIn(sim.leader).set('ada', 'new'))
  expect(await storeIn(late, { fresh: false }).get('ada')).toBe('old')
})

it("a burst of Keyv reads is one read of the node, so it can't exceed the node's limit on waiting reads", async () => {
  const read = vi.spyOn(late.node, 'read')
  const store = storeIn(late)
  await sim.settled(Promise.all(Array.from({ length: 100 }, () => store.get('ada'))))
  expect(read).toHaveBeenCalledOnce()
})

it("a Keyv read that begins after an acknowledged write doesn't share an earlier read's round trip", async () => {
  const store = storeIn(late)
  const earlier = store.get('ada')
  await sim.run(20)
  await sim.settled(storeIn(sim.leader).set('ada', 4711))
  expect(await Promise.race([earlier, Promise.resolve('in flight')])).toBe('in flight')
  expect(await sim.settled(Promise.all([earlier, store.get('ada')]))).toEqual([undefined, 4711])
})

it('without a majority, Keyv reads fail and are logged: the first within seconds, later ones at once', {
  tags: 'slow',
}, async () => {
  const store = storeIn(late)
  await sim.settled(store.set('ada', 4711))
  sim.cutOff(late)
  const failure = () => expect(store.get('ada')).rejects.toMatchObject({ code: 'RAFT_NO_LEADER' })
  expect(await durationOf(failure())).toBeLessThan(3_100)
  expect(await durationOf(failure())).toBeLessThan(50)
  expect(warnings.filter((text) => text.startsWith("Keyv's reads fail"))).toHaveLength(1)
  sim.heal(late)
  await sim.settled(late.cluster.sync())
  expect(await sim.settled(store.get('ada'))).toBe(4711)
})

it.each([
  [{}, 'fresh: false'],
  [{ fresh: false, evict: true }, 'leave evict out'],
  [{ fresh: 1 }, 'fresh is 1'],
  [{ evict: null }, 'evict is null'],
])("keyvStore refuses the application's own map with the options %o", (options, text) => {
  expect(() => keyvStore(new Map() as never, options as never)).toThrow(text)
})

it("keyvStore uses the application's own map with fresh: false", async () => {
  const store = keyvStore(new Map() as never, { fresh: false })
  await store.set('ada', 4711)
  expect(await store.get('ada')).toBe(4711)
})
