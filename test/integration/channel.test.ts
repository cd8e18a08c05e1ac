// Channels over TCP, where followers have no connection to each other until a channel needs one.
import { consoleLogger, memoryStorage } from 'helios-raft'
import { type Cluster, type ClusterOptions, type Delivery, openCluster } from 'helios-raft/cluster'
import { describe, expect, it, onTestFinished } from 'vitest'
import { freeAddresses } from '../support/free-addresses.js'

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

describe('a channel', () => {
  it('carries a burst of more than a window to each process, also between two without a vote or a disk', async () => {
    const [a = '', b = '', c = ''] = await freeAddresses(3)
    const founders = ['a', 'b', 'c'].map((id) => start({ id, members: { a, b, c }, storage: memoryStorage() }))
    const all = await Promise.all([...founders, start({ id: 'd', join: a }), start({ id: 'e', join: a })])
    await Promise.all(all.map(({ node }) => node.waitFor((status) => status.configuration.members.length === 5)))
    const channels = all.map((cluster) => cluster.channel<[number, string]>('news'))
    const numbers = Array.from({ length: 130 }, (_, at) => at)
    const heard = channels.map((channel) => take(channel.listen(), numbers.length))
    for (const number of numbers) channels[4]?.send([number, 'x'.repeat(10_000)])
    for (const deliveries of await Promise.all(heard)) {
      expect(deliveries.map(({ from, message }) => [from, message?.[0]])).toEqual(numbers.map((each) => ['e', each]))
    }
  })

  it('dials a follower for another one that has never spoken to it', async () => {
    const [a = '', b = '', c = ''] = await freeAddresses(3)
    const all = await Promise.all(
      ['a', 'b', 'c'].map((id) => start({ id, members: { a, b, c }, storage: memoryStorage() })),
    )
    // Before the cluster is founded it knows no member, so it dials nobody.
    const heard = all.map((cluster) => cluster.channel('news').listen())
    await Promise.all(all.map((cluster) => cluster.map('here').set(cluster.node.id, true)))
    const [one, other] = all.filter(({ node }) => !node.isLeader) as [Cluster, Cluster]
    one.channel('news').send('hello', { to: other.node.id })
    expect(await take(heard[all.indexOf(other)]!, 1)).toEqual([{ from: one.node.id, message: 'hello', missed: 0 }])
  })
})
