// Which changes of the leader count in `raft_unplanned_elections_total`.
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { expect, onTestFinished, test } from 'vitest'
import { samplesIn } from '../../support/samples.js'
import { bytes, errorOf, TestCluster } from '../../support/test-cluster.js'

const CHANGES: readonly (readonly [cause: string, count: number, change: (cluster: TestCluster) => unknown])[] = [
  ['transferLeadership', 0, ({ leader }) => leader.transferLeadership()],
  ['a graceful stop', 0, ({ leader }) => leader.stop()],
  ['a demotion of the leader', 0, ({ leader }) => leader.demote(leader.id)],
  ['a partition', 1, ({ leader, network }) => network.isolate(leader.id)],
  [
    'a stalled disk of the leader',
    1,
    (cluster) => {
      cluster.store(cluster.leader.id).isHeld = true
      return errorOf(cluster.leader.propose(bytes(1)))
    },
  ],
]

test.each(CHANGES)('a new leader after %s adds %i to raft_unplanned_elections_total', async (_, count, change) => {
  const register = new Registry()
  const options = { instrumentation: [prometheusInstrumentation({ register })] }
  const cluster = await new TestCluster({ options }).start()
  onTestFinished(() => cluster.stop())
  const total = async (): Promise<number> =>
    [...samplesIn(await register.metrics())]
      .filter(([name]) => name.startsWith('raft_unplanned_elections_total'))
      .reduce((sum, [, value]) => sum + value, 0)
  // The first election counts, and a stopped node has no samples.
  await cluster.settled(cluster.leader.transferLeadership())
  await cluster.clock.run(500)
  const before = await total()
  const old = cluster.leader
  await cluster.settled(Promise.resolve(change(cluster)))
  await cluster.clock.run(5_000)
  expect(cluster.leader.id).not.toBe(old.id)
  expect((await total()) - before).toBe(count)
})
