// `map.watch`, `queue.watch` and `channel.listen` wait, abort and end alike.
import { getEventListeners } from 'node:events'
import type { Cluster } from 'helios-raft/cluster'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ProcessCluster } from '../process-cluster.js'

let sim: ProcessCluster
let cluster: Cluster
beforeEach(async () => {
  sim = new ProcessCluster()
  await sim.bootstrap(['a'])
  cluster = sim.of('a')
})
afterEach(() => sim.stop())

describe.each<[string, (options: object) => AsyncIterable<any>, (value: number) => unknown]>([
  ['map.watch', (options) => cluster.map('m').watch(options), (value) => cluster.map('m').set('k', value)],
  ['queue.watch', (options) => cluster.queue('q').watch(options), (value) => cluster.queue('q').add(value)],
  ['channel.listen', (options) => cluster.channel('c').listen(options), (value) => cluster.channel('c').send(value)],
])('%s', (_, open, send) => {
  it('concurrent next calls of a stream get its items in call order', async () => {
    const stream = open({})[Symbol.asyncIterator]()
    const calls = [stream.next(), stream.next()]
    for (const value of [1, 2, 3]) void send(value)
    const items = await sim.settled(Promise.all([...calls, stream.next()]))
    expect(items.map(({ value: item }) => item.value ?? item.data ?? item.message)).toEqual([1, 2, 3])
  })

  it.each(['return', 'abort', 'close'])('%s ends all waiting calls of a stream, and frees its signal', async (how) => {
    const controller = new AbortController()
    const stream = open({ signal: controller.signal })[Symbol.asyncIterator]()
    const calls = Promise.all([stream.next(), stream.next()])
    await sim.run(10)
    if (how === 'abort') controller.abort()
    else await (how === 'close' ? sim.close('a') : stream.return!())
    expect((await sim.settled(calls)).map(({ done }) => done)).toEqual([true, true])
    expect(getEventListeners(controller.signal, 'abort')).toEqual([])
  })
})

it("a watch with a lock's signal yields nothing more once a blocked event loop has lost the lock", async () => {
  const { signal } = (await sim.settled(cluster.lock('door').tryAcquire()))!
  const stream = cluster.map('m').watch({ signal })[Symbol.asyncIterator]()
  await sim.settled(cluster.map('m').set('k', 1))
  sim.clock.jump(60_000)
  expect((await stream.next()).done).toBe(true)
})
