// Tests state version upgrades while a member is down, which rely on the versions that the member last announced.
import type { StateMachine } from 'helios-raft'
import { type Cluster, rateLimitStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { NEWEST_VERSION } from '../../../../src/cluster/state/versions.js'
import { poseAsOlderRelease } from '../older-release.js'
import { ALIVE_MS, ProcessCluster, type ProcessOptions } from '../process-cluster.js'

const IDS = ['a', 'b', 'c']
let sim: ProcessCluster

beforeEach(() => void (sim = new ProcessCluster()))
afterEach(() => sim.stop())

/** Options with an application state whose commands return the version in force. */
function withOrders(version: number): ProcessOptions {
  const orders: StateMachine = { version, apply: (_, entry) => entry.version, async *snapshot() {}, async restore() {} }
  return { states: { orders } }
}

const addJob = (cluster: Cluster): Promise<unknown> => sim.settled(cluster.queue('mails').add('welcome'))
const version = (): number | undefined => sim.leader.node.status().configuration.stateVersion

async function kill(id: string): Promise<void> {
  await sim.kill(id)
  await sim.until(() => sim.leader.health().ready)
}

async function restart(id: string, options?: ProcessOptions): Promise<void> {
  await sim.kill(id)
  const cluster = await sim.open(id, options)
  await sim.until(() => cluster.health().ready)
}

/**
 * Starts a cluster that stays on the first state version, because the processes in `olderIds` pose as an older release.
 */
async function bootstrapOlder(
  olderIds: readonly string[],
  optionsOf = (): ProcessOptions => ({}),
): Promise<Set<string>> {
  const older = poseAsOlderRelease(olderIds)
  await sim.bootstrap(IDS, optionsOf)
  await sim.run(ALIVE_MS)
  return older
}

const FEATURES: Readonly<Record<string, (cluster: Cluster) => Promise<unknown>>> = {
  'a queue': (cluster) => cluster.queue('mails').add('welcome'),
  'cluster.write': (cluster) => cluster.write((writes) => writes.map('m').set('k', 1)),
  'a rate limit': (cluster) =>
    rateLimitStore(cluster, 'api', { failOpen: false }).take('ada', { limit: 9, windowMs: 60_000 }),
}

it.each(Object.keys(FEATURES).flatMap((feature) => ['leader', 'follower'].map((role) => [feature, role] as const)))(
  'the first use of %s, which needs a state version upgrade, succeeds right after the %s was killed',
  async (feature, role) => {
    const older = await bootstrapOlder(IDS)
    const [follower, survivor] = sim.followers
    for (const id of [sim.leader.node.id, follower!]) older.delete(id)
    await sim.run(ALIVE_MS)
    expect(version()).toBe(2)
    await sim.kill(role === 'leader' ? sim.leader.node.id : follower!)
    older.clear()
    await sim.settled(FEATURES[feature]!(sim.of(survivor!)))
    expect(version()).toBeGreaterThan(2)
  },
)

it.each([
  ['learner', { votes: false }],
  ['process without a disk', { storage: undefined }],
])(
  "the state version upgrade that a cluster's first job needs does not wait until a killed %s is removed",
  async (_, options) => {
    const older = await bootstrapOlder(['a'])
    await sim.add('d', options)
    await sim.kill('d')
    older.clear()
    await addJob(sim.leader)
    expect(sim.members).toContain('d')
  },
)

it('the state version upgrade for the first job succeeds with one member down and the others restarted from snapshots, and the stopped member catches up later', async () => {
  const older = await bootstrapOlder(['a'])
  await kill('c')
  await sim.run(2 * ALIVE_MS)
  for (const id of ['a', 'b']) await sim.settled(sim.of(id).node.takeSnapshot())
  for (const id of ['a', 'b']) await sim.kill(id)
  older.clear()
  for (const id of ['a', 'b']) await sim.open(id)
  await addJob(sim.of('a'))
  const returned = await sim.open('c')
  await sim.until(() => returned.queue('mails').counts.waiting === 1)
})

it("the state version upgrades that the first job and the application's state machine need both succeed while a member is down", async () => {
  const older = await bootstrapOlder(['a'], () => withOrders(2))
  await kill('c')
  older.clear()
  await addJob(sim.leader)
  expect(await sim.settled(sim.leader.state('orders').propose(1))).toBe(2)
})

it("a stopped member with an older version of the application's state machine blocks the version upgrade", async () => {
  await sim.bootstrap(IDS, () => withOrders(1))
  await sim.until(() => version() === 2 + NEWEST_VERSION)
  for (const id of ['a', 'b']) await restart(id, withOrders(2))
  await kill('c')
  await sim.run(3 * ALIVE_MS)
  expect(version()).toBe(2 + NEWEST_VERSION)
})

it("a cluster's first job fails with RAFT_VERSION if a stopped member has a maxVersion that blocks the upgrade", async () => {
  await sim.bootstrap(IDS, (id) => (id === 'c' ? { maxVersion: 2 } : {}))
  await sim.run(ALIVE_MS)
  await kill('c')
  await expect(addJob(sim.leader)).rejects.toMatchObject({
    code: 'RAFT_VERSION',
    message: expect.stringContaining("the option maxVersion of 'c' holds them back: raise or remove it"),
  })
})

it('a stopped member whose release never announced its supported versions blocks the state version upgrade that the first job needs', async () => {
  const older = poseAsOlderRelease(['c'], null)
  await sim.bootstrap(IDS)
  await sim.kill('c')
  older.clear()
  await sim.run(3 * ALIVE_MS)
  await expect(addJob(sim.leader)).rejects.toMatchObject({
    code: 'RAFT_VERSION',
    message: expect.stringContaining("'c' isn't running"),
  })
})

it('a member that was removed and added again is not assumed to support the state versions that it announced before', async () => {
  const older = await bootstrapOlder(['a'])
  await sim.add('d', { votes: false })
  await sim.kill('d')
  await sim.settled(sim.leader.node.removeMember('d'))
  await sim.settled(sim.leader.node.addMember({ id: 'd', address: 'd', suffrage: 'learner' }))
  older.clear()
  await expect(addJob(sim.leader)).rejects.toMatchObject({ code: 'RAFT_VERSION' })
})

it("a member that was downgraded while it was down stops with RAFT_VERSION if the cluster's state version has risen meanwhile", async () => {
  await sim.bootstrap(IDS, () => ({ ...withOrders(1), maxVersion: 3 }))
  for (const id of ['b', 'c']) await restart(id, withOrders(2))
  await sim.run(ALIVE_MS)
  await kill('c')
  await sim.kill('a')
  await addJob(await sim.open('a', withOrders(2)))
  const failure = sim.open('c', withOrders(1)).then(({ node }) => new Promise((_, reject) => node.on('fatal', reject)))
  await expect(sim.settled(failure)).rejects.toMatchObject({
    code: 'RAFT_VERSION',
    message: expect.stringContaining('data is intact'),
  })
})
