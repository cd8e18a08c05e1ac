// A node that is back tells the voters, so that the leader needn't find out by dialling.
import { type Destination, memoryStorage } from 'helios-raft'
import { expect, onTestFinished, test } from 'vitest'
import { TestCluster } from '../harness.js'

test('a node that starts again announces itself to the other voters, and not to learners', async () => {
  const announced: Destination[] = []
  const transport = { announceTo: (to: Destination) => void announced.push(to) }
  // The stores of the harness forget configurations.
  const cluster = await new TestCluster({ transport, perNode: { b: memoryStorage() } }).start()
  onTestFinished(() => cluster.stop())
  await cluster.settled(cluster.leader.addMember({ id: 'learner', address: 'learner:1', suffrage: 'learner' }))
  await cluster.clock.run(100)
  await cluster.node('b').stop({ transferMs: 0 })
  announced.length = 0
  await cluster.make('b').start()
  expect(announced).toEqual([
    { id: 'a', address: 'a:1' },
    { id: 'c', address: 'c:1' },
  ])
})
