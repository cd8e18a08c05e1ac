// A rolling deployment adds a state to the `states` option of `openCluster`.
import { createStateMachine } from 'helios-raft'
import type { ClusterOptions } from 'helios-raft/cluster'
import { expect, it, onTestFinished } from 'vitest'
import { DiskCounter, Medium } from '../node/states-on-disk/disk-cluster.js'
import { ALIVE_MS, ProcessCluster } from './process-cluster.js'

const counter = () =>
  createStateMachine({ initialState: { count: 0 }, apply: (state, by: number) => (state.count += by) })

it('a state on disk that a rolling deployment adds is refused until every process has it, and the deployment can be rolled back', async () => {
  const sim = new ProcessCluster({ snapshot: { trailingEntries: 0 } })
  onTestFinished(() => sim.stop())
  const media = new Map(['a', 'b', 'c'].map((id) => [id, new Medium()]))
  const before = () => ({ states: { counter: counter() } })
  const after = (id: string) => ({ states: { counter: counter(), added: new DiskCounter(media.get(id)!) } })
  let count = 0
  const deploy = async (id: string, options: ClusterOptions): Promise<void> => {
    await sim.close(id)
    await sim.until(() => sim.leader.health().ready)
    count += 1
    expect(await sim.settled(sim.leader.state('counter').propose(1))).toBe(count)
    // The process that is down then needs a snapshot.
    for (const { node } of sim.running.values()) await sim.settled(node.takeSnapshot())
    const cluster = await sim.open(id, options)
    await sim.until(() => cluster.health().ready)
    await sim.settled(cluster.sync())
    expect(options.states?.['counter']).toMatchObject({ state: { count } })
  }
  await sim.bootstrap(['a', 'b', 'c'], before)
  await sim.run(ALIVE_MS)
  for (const id of ['a', 'b']) await deploy(id, after(id))
  await expect(sim.settled(sim.of('a').state('added').propose(1))).rejects.toMatchObject({ code: 'RAFT_VERSION' })
  for (const id of ['a', 'b']) await deploy(id, before())
  for (const id of ['c', 'b', 'a']) await deploy(id, after(id))
  await sim.run(ALIVE_MS)
  expect(await sim.settled(sim.of('a').state('added').propose(5))).toBe(5)
  await deploy('c', after('c'))
  expect(await sim.settled(sim.of('c').state('added').propose(2))).toBe(7)
  await expect(deploy('b', before())).rejects.toMatchObject({ code: 'RAFT_VERSION' })
})

it('a cluster that maxVersion holds at version 1 refuses the commands of an added state until every process has it', async () => {
  const sim = new ProcessCluster()
  onTestFinished(() => sim.stop())
  const deploy = async (id: string): Promise<void> => {
    await sim.close(id)
    await sim.add(id, { maxVersion: 1, states: { counter: counter(), added: counter() } })
  }
  const propose = (name: string) => sim.settled(sim.of('a').state(name).propose(1))
  await sim.bootstrap(['a', 'b', 'c'], () => ({ maxVersion: 1, states: { counter: counter() } }))
  await deploy('a')
  await expect(propose('added')).rejects.toMatchObject({ code: 'RAFT_VERSION', retryable: true })
  expect(await propose('counter')).toBe(1)
  for (const id of ['b', 'c']) await deploy(id)
  expect(await propose('added')).toBe(1)
})
