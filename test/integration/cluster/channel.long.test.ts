// Channels over TCP, where followers have no connection to each other until a channel needs one.
import { consoleLogger, memoryStorage } from 'helios-raft'
import { type Cluster, type ClusterOptions, type Delivery, openCluster } from 'helios-raft/cluster'
import { describe, expect, it, onTestFinished } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'

async function start(options: ClusterOptions): Promise<Cluster> {
  const node = { logger: consoleLogger('silent') }
  const cluster = await openCluster({ secret: 'known to the processes of these tests', node, ...options })
  onTestFinished(() => cluster.close())
  return cluster
}

async function take<M>(deliveries: AsyncIterable<Delivery<M>>, count: number): Promise<Delivery<M>[]> {
  const all: Delivery<M>[] = []
  for await (const delivery of deliveries) if (all.push(delivery) === count) break
  return all
}

describe('channels over TCP', () => {
  it('a pub/sub channel delivers a burst of 130 large messages in order to every process, even from one diskless non-voter to another', async () => {
    const [a = '', b = '', c = ''] = await freeAddresses(3)
    const founders = ['a', 'b', 'c'].map((id) => start({ id, members: { a, b, c }, storage: memoryStorage() }))
    const others = await Promise.all([...founders, start({ id: 'd', join: a })])
    // On a busy machine, the cluster's creation and the join of 'd' can outlast a write's timeout.
    await Promise.all(others.map(({ node }) => node.ready()))
    await Promise.all(others.map((cluster) => cluster.map('here').set(cluster.node.id, true)))
    const numbers = Array.from({ length: 130 }, (_, at) => at)
    const heard = others.map((cluster) => take(cluster.channel<[number, string]>('news').listen(), numbers.length))
    // This process joins after the others have started listening, so its first message has to open the connection to
    // 'd'.
    const late = await start({ id: 'e', join: a })
    await late.node.waitFor(({ configuration }) => configuration.members.length === 5)
    for (const number of numbers) late.channel('news').send([number, 'x'.repeat(10_000)])
    for (const deliveries of await Promise.all(heard)) {
      expect(deliveries.map(({ from, message }) => [from, message?.[0]])).toEqual(numbers.map((each) => ['e', each]))
    }
  })
})
