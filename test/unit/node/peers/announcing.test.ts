// A restarted node announces itself to the voters, so that the leader doesn't have to discover it by redialling.
import { memoryStorage, type Transport } from 'helios-raft'
import { expect, onTestFinished, test } from 'vitest'
import { TestCluster } from '../../../support/test-cluster.js'

/**
 * Restarts 'b' after `change`, with `methods` added to its transport. Resolves to the peers that it announced itself
 * to.
 */
async function restart(methods: Partial<Transport>, change?: (cluster: TestCluster) => Promise<unknown>) {
  // The test cluster's own stores don't persist configurations.
  const storage = memoryStorage()
  const cluster = await new TestCluster({ perNode: { b: storage } }).start()
  onTestFinished(() => cluster.stop())
  await cluster.settled(cluster.leader.addMember({ id: 'learner', address: 'learner:1', suffrage: 'learner' }))
  if (change !== undefined) await cluster.settled(change(cluster))
  await cluster.clock.run(100)
  await cluster.node('b').stop({ transferMs: 0 })
  const announced: string[] = []
  const announceTo: Transport['announceTo'] = (to) => {
    announced.push(`${to.id} at ${to.address}`)
    methods.announceTo?.(to)
  }
  const transport = Object.assign(cluster.network.transport('b'), methods, { announceTo })
  await cluster.settled(cluster.make('b', { transport }).start())
  return announced
}

const VOTERS = ['a at a:1', 'c at c:1']

test('a restarted member notifies the other voters that it is back, but does not notify learners', async () => {
  expect(await restart({})).toEqual(VOTERS)
})

test("a node still starts when the transport's announceTo throws", async () => {
  const announceTo = (): never => {
    throw new Error('no route')
  }
  expect(await restart({ announceTo })).toEqual(VOTERS)
})

test('a restarted node that knows it was removed from the cluster does not notify the voters that it is back', async () => {
  expect(await restart({}, (cluster) => cluster.leader.removeMember('b'))).toEqual([])
})

test('a restarted node notifies the voters that it is back only after ruling out a duplicate of itself running at its old address (H19)', async () => {
  const answersAt = async () => false
  expect(await restart({ answersAt, whoIsAt: () => new Promise(() => {}) })).toEqual([])
  expect(await restart({ answersAt, whoIsAt: () => Promise.reject(new Error('none')) })).toEqual(VOTERS)
})
