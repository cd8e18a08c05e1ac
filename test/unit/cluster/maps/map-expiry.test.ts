// Reads omit a key whose TTL has passed, even if no log entry has removed it. In virtual time.
import { keyvStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'

const WITHOUT_CODE = { got: undefined, has: false, entry: undefined, size: 2, keys: ['stays', 'later'] }
let sim: EngineCluster
let own: Process

beforeEach(async () => {
  sim = new EngineCluster()
  await sim.startAll()
  own = sim.followers[0]!
  const map = own.cluster.map('codes')
  await sim.settled(
    Promise.all([map.set('stays', 0), map.set('code', 1, { ttlMs: 2_000 }), map.set('later', 2, { ttlMs: 60_000 })]),
  )
})
afterEach(async () => {
  vi.restoreAllMocks()
  await sim.stop()
})

function readsOf({ cluster }: Process) {
  const map = cluster.map('codes')
  const keys = [...map].map(([key]) => key)
  return { got: map.get('code'), has: map.has('code'), entry: map.entryOf('code'), size: map.size, keys }
}

it('a map and its Keyv store omit an expired key without a majority, and while the cluster recovers', {
  tags: 'slow',
}, async () => {
  for (const process of sim.processes.values()) sim.cutOff(process)
  await sim.run(1_800)
  expect(readsOf(own)).toMatchObject({ got: 1, size: 3 })
  await sim.run(300)
  expect(readsOf(own)).toEqual(WITHOUT_CODE)
  const store = keyvStore(own.cluster.map('codes'), { fresh: false })
  expect([await store.get('code'), await store.has('code')]).toEqual([undefined, false])
  for (const process of sim.processes.values()) sim.heal(process)
  await sim.runUntil(() => {
    expect(readsOf(own)).toEqual(WITHOUT_CODE)
    return !own.state.parts.maps.table('codes')!.entries.has('code')
  })
})

it('a process that restores its state without a majority omits a key that expired while it was down', async () => {
  const chunks: Uint8Array[] = []
  for await (const chunk of own.state.snapshot()) chunks.push(chunk)
  const lastIncludedTimestamp = own.state.logTime
  for (const process of [...sim.processes.values()]) await sim.kill(process)
  await sim.run(3_000)
  const { state } = (own = await sim.start(own.id))
  const stream = (async function* () {
    yield* chunks
  })()
  await state.restore(stream, { lastIncludedTimestamp, configuration: { stateVersion: 5 } } as never)
  expect(readsOf(own)).toEqual(WITHOUT_CODE)
})

it("map.size counts keys that were written since it last scanned the map, and doesn't scan on every call", {
  tags: 'slow',
}, async () => {
  const map = own.cluster.map('codes')
  vi.spyOn(own.state.parts.maps, 'nextDue').mockReturnValue(1)
  const scans = vi.spyOn(own.state.parts.maps.table('codes')!.entries, 'values')
  expect(map.size).toBe(3)
  await sim.settled(map.set('short', 3, { ttlMs: 300 }))
  sim.cutOff(own)
  expect(map.size).toBe(4)
  await sim.run(400)
  expect([map.size, scans.mock.calls.length]).toEqual([3, 1])
})
