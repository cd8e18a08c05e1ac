// A running cluster moves to a program whose state machine has a `disk` and the same snapshots, and back, as in
// docs/how-to/keep-the-state-on-disk.md.
import { memoryStorage } from 'helios-raft'
import { expect, it } from 'vitest'
import { Counter, DiskCluster, DiskCounter, type Run } from './disk-cluster.js'

const IDS = ['a', 'b', 'c']

/** Three members that start with the state in memory. */
class Deployment {
  readonly cluster = new DiskCluster(IDS, { snapshot: { trailingEntries: 0 } })
  readonly runs = new Map<string, Run>()

  async start(id: string, stateMachine: Counter, options = {}): Promise<void> {
    this.runs.set(id, await this.cluster.start(id, { stateMachine, ...options }))
  }

  onDisk(id: string): DiskCounter {
    return new DiskCounter(this.cluster.disk(id).x)
  }

  /** Stops a member, and lets the others add 1 and compact their logs, so that it will need a snapshot. */
  async leaveBehind(id: string): Promise<void> {
    const stopped = this.runs.get(id)!
    const { lastIndex } = stopped.node.status()
    await this.cluster.stop(stopped)
    const others = [...this.runs.values()].filter((run) => run !== stopped)
    await this.cluster.until(() => others.some(({ node }) => node.isLeader))
    await this.cluster.settled(others[0]!.node.propose(1))
    for (const { node } of others) await this.cluster.settled(node.read(() => null).then(() => node.takeSnapshot()))
    await this.cluster.until(() => others.every(({ node }) => node.status().firstIndex > lastIndex + 1))
  }

  async totalOf(id: string, counter: Counter): Promise<number> {
    return (await this.cluster.settled(this.runs.get(id)!.node.read(() => counter.total))).value
  }
}

async function deploymentInMemory(): Promise<Deployment> {
  const deployment = new Deployment()
  for (const id of IDS) await deployment.start(id, new Counter())
  await deployment.cluster.settled(deployment.runs.get('a')!.node.propose(100))
  return deployment
}

it("during the deployment, members with the state in memory and on disk restore each other's snapshots", async () => {
  const deployment = await deploymentInMemory()
  const steps = [
    { id: 'a', counter: deployment.onDisk('a'), total: 101 },
    { id: 'b', counter: deployment.onDisk('b'), total: 102 },
    { id: 'c', counter: new Counter(), total: 103 },
  ]
  for (const { id, counter, total } of steps) {
    await deployment.leaveBehind(id)
    await deployment.start(id, counter)
    expect(await deployment.totalOf(id, counter)).toBe(total)
  }
  expect(deployment.cluster.disk('a').x.total).toBeGreaterThan(100)
})

it('after a checkpoint, the old program is refused with RAFT_VERSION, and runs once the member is replaced', {
  tags: 'slow',
}, async () => {
  const deployment = await deploymentInMemory()
  const { cluster, runs } = deployment
  for (const id of IDS) {
    await deployment.leaveBehind(id)
    await deployment.start(id, deployment.onDisk(id))
    await cluster.settled(runs.get(id)!.node.ready())
  }
  await cluster.stop(runs.get('a')!)
  await expect(deployment.start('a', new Counter())).rejects.toMatchObject({ code: 'RAFT_VERSION' })

  const { node } = runs.get('b')!
  await cluster.until(() => ['b', 'c'].some((id) => runs.get(id)!.node.isLeader))
  await cluster.settled(node.removeMember('a'))
  cluster.disk('a').storage = memoryStorage()
  const counter = new Counter()
  await deployment.start('a', counter, { bootstrap: undefined })
  await cluster.settled(node.addMember({ id: 'a', address: 'a:1' }))
  expect(await deployment.totalOf('a', counter)).toBe(103)
})
