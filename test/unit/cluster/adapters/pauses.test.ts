// The stores when their process is paused in a healthy cluster, as by a blocked event loop, in virtual time.
// @module-tag slow
import { promisify } from 'node:util'
import { keyvStore, rateLimitStore, sessionStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'

/** Longer than the stores wait for the cluster. */
const PAUSE_MS = 4_000
let sim: EngineCluster
let paused: Process

beforeEach(async () => {
  sim = new EngineCluster()
  await sim.startAll()
  paused = sim.followers[0]!
})
afterEach(() => sim.stop())

/** Starts the call, and pauses the process before the cluster can answer it. */
async function acrossPause<T>(call: () => Promise<T>): Promise<T> {
  sim.cutOff(paused)
  const result = call()
  await sim.run(10)
  sim.pause(paused)
  await sim.run(PAUSE_MS)
  sim.resume(paused)
  return await sim.settled(result)
}

it('a Keyv read outlasts a pause of its process', async () => {
  const store = keyvStore(paused.cluster.map('codes'))
  await sim.settled(store.set('ada', 4711))
  expect(await acrossPause(() => store.get('ada'))).toBe(4711)
})

it('the read of a login session outlasts a pause of its process', async () => {
  const store = sessionStore(paused.cluster)
  await sim.settled(promisify<string, object, void>(store.set)('id', { user: 'ada' }))
  expect(await acrossPause(() => promisify(store.get)('id'))).toMatchObject({ user: 'ada' })
})

it("a rate limit's call that times out across a pause doesn't fail the next call", async () => {
  const limiter = rateLimitStore(paused.cluster, 'api')
  const take = (key: string) => limiter.take(key, { limit: 5, windowMs: 60_000 })
  await sim.settled(take('ada'))
  expect(await acrossPause(() => take('bob').catch(() => take('eve')))).toMatchObject({ allowed: true, hits: 1 })
})
