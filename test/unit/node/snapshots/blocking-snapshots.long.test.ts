// Tests snapshots that block the event loop for four election timeouts, under write load. They must never block a
// majority of the voters at the same time, not even the first snapshots. A leader that has learned that its snapshots
// block must transfer leadership before its next snapshot.
import { afterEach, expect, test } from 'vitest'
import { bySize } from '../../../support/test-size.js'
import { BlockingCluster, type BlockingClusterOptions, type Load } from './blocking-cluster.js'

const BLOCK_MS = 600
const SEEDS = bySize({ standard: [1], full: [1, 2, 3] })

interface Case extends Partial<BlockingClusterOptions> {
  readonly name: string
  readonly load: Load
  readonly run?: (cluster: BlockingCluster, load: Load) => Promise<void>
}

/** Each pair of snapshot policy and load triggers a snapshot about every ten seconds. */
const BY_ENTRIES = { policy: { everyEntries: 1_000 }, load: { perSecond: 100, forMs: 35_000 } }
const BY_BYTES = { policy: { everyBytes: 200_000 }, load: { perSecond: 100, commandBytes: 200, forMs: 35_000 } }
const BY_TIME = { policy: { everyMs: 10_000 }, load: { perSecond: 10, forMs: 35_000 } }
/** With the defaults, each snapshot also waits for its voter's slot of the wall clock. */
const BY_DEFAULT = { policy: {}, load: { perSecond: 1_000, forMs: 65_000 } }

const CASES: readonly Case[] = [
  ...[3, 5].flatMap((voterCount) => [
    { name: `${voterCount} voters and everyEntries`, voterCount, ...BY_ENTRIES },
    // The slots of five voters are only 500 ms apart here, so they wait for the wall clock too.
    { name: `${voterCount} voters and everyBytes`, voterCount, ...BY_BYTES, load: { ...BY_BYTES.load, forMs: 65_000 } },
    { name: `${voterCount} voters and everyMs`, voterCount, ...BY_TIME },
    { name: `${voterCount} voters and the default policy`, voterCount, ...BY_DEFAULT },
  ]),
  { name: 'everyMs and wall clocks that differ by up to 500 ms', ...BY_TIME, skewMs: 500 },
  { name: 'everyMs and writes that are several intervals apart', ...BY_TIME, run: writeRarely },
  { name: 'everyBytes and commands that suddenly grow', ...BY_BYTES, run: growCommands },
  { name: 'everyEntries and a restarted follower', ...BY_ENTRIES, run: restartFollower },
  { name: 'everyMs and a restarted follower', ...BY_TIME, run: restartFollower },
  { name: 'one of 5 voters down', voterCount: 5, ...BY_ENTRIES, run: stopFollower },
  { name: 'the default policy and snapshots that take longer than 10,000 / 6 writes', ...BY_DEFAULT, blockMs: 3_000 },
  { name: 'a learner', ...BY_ENTRIES, run: addLearner },
]

let cluster: BlockingCluster
afterEach(() => cluster.stop())

test.each(CASES.flatMap((each) => SEEDS.map((seed) => [each.name, seed, each] as const)))(
  "with %s, snapshots that block the event loop always leave a majority running, and only a node's first snapshot after a start may block it as leader (seed %i)",
  { timeout: 60_000 },
  async (_, seed, { load, run, ...options }) => {
    cluster = await new BlockingCluster({ voterCount: 3, policy: {}, blockMs: BLOCK_MS, seed, ...options }).start()
    await (run === undefined ? cluster.write(load) : run(cluster, load))

    expect(cluster.longestOverlapMs).toBe(0)
    for (const id of cluster.nodes.keys()) {
      const later = cluster.snapshots.filter((snapshot) => snapshot.id === id).slice(1)
      expect(later.length).toBeGreaterThanOrEqual(1)
      // A restarted node has to learn again that its snapshots block.
      expect(later.filter(({ wasLeader, isFirstSinceStart }) => wasLeader && !isFirstSinceStart)).toEqual([])
    }
  },
)

test.each(
  [
    { name: 'the default policy', policy: {}, count: 10_000 },
    { name: 'the default policy, and no snapshot yet', policy: {}, count: 10_000, isFirst: true },
    { name: 'the default policy and 5 voters', policy: {}, count: 10_000, voterCount: 5 },
    { name: 'the default policy and snapshots of 9 s', policy: {}, count: 10_000, blockMs: 9_000 },
    { name: 'everyEntries', policy: { everyEntries: 1_000 }, count: 1_000 },
    { name: 'everyBytes', policy: { everyBytes: 200_000 }, count: 1_000, commandBytes: 200 },
  ].flatMap((each) => SEEDS.map((seed) => ({ ...each, seed }))),
)(
  'with $name, a burst of writes makes each voter take a blocking snapshot, but never a majority together (seed $seed)',
  { timeout: 60_000 },
  async ({ count, commandBytes = 1, isFirst = false, ...options }) => {
    cluster = await new BlockingCluster({ voterCount: 3, blockMs: BLOCK_MS, ...options }).start()
    for (const node of isFirst ? [] : cluster.nodes.values()) {
      await cluster.settled(node.takeSnapshot({ timeoutMs: 20_000 }))
      await cluster.clock.run((options.blockMs ?? 0) + 4_000)
    }
    await cluster.clock.run(10_000)
    const before = cluster.snapshots.length
    const commands = new Array<Uint8Array>(count / 10).fill(new Uint8Array(commandBytes))
    for (let batch = 0; batch < 10; batch++) await cluster.settled(cluster.leader.proposeMany(commands))
    const takenBy = () => cluster.snapshots.slice(before).map(({ id }) => id)
    await cluster.clock.runUntil(() => takenBy().length >= cluster.voters.length, { stepMs: 500, withinMs: 150_000 })

    expect(takenBy().toSorted()).toEqual(cluster.voters)
    expect(cluster.longestOverlapMs).toBe(0)
  },
)

test.each(SEEDS)(
  'with everyEntries and slots of the log about as far apart as a snapshot takes, a majority keeps running (seed %i)',
  { timeout: 60_000 },
  async (seed) => {
    cluster = await new BlockingCluster({ voterCount: 3, policy: BY_ENTRIES.policy, blockMs: 1_600, seed }).start()
    for (const node of cluster.nodes.values()) {
      await cluster.settled(node.takeSnapshot())
      await cluster.clock.run(6_000)
    }
    await cluster.write({ ...BY_ENTRIES.load, forMs: 60_000 })
    expect(cluster.snapshots.length).toBeGreaterThanOrEqual(12)
    expect(cluster.longestOverlapMs).toBe(0)
  },
)

test.each(SEEDS)(
  'a leader whose handover over a slow link outlasts the start of its slot still snapshots in that round (seed %i)',
  { timeout: 60_000 },
  async (seed) => {
    cluster = await new BlockingCluster({ voterCount: 3, policy: {}, blockMs: 1_500, latencyMs: 300, seed }).start()
    for (const node of cluster.nodes.values()) {
      await cluster.settled(node.takeSnapshot())
      await cluster.clock.run(8_000)
    }
    const commands = new Array<Uint8Array>(1_000).fill(new Uint8Array(1))
    for (let batch = 0; batch < 10; batch++) await cluster.settled(cluster.leader.proposeMany(commands))
    // One round is three slots of five election timeouts.
    await cluster.clock.run(3 * 7_500 + 5_000)
    expect(cluster.snapshots).toHaveLength(6)
    expect(cluster.longestOverlapMs).toBe(0)
  },
)

test.each(SEEDS)(
  "with the default policy, a leader learns from its followers' stalls to hand over before its first snapshot (seed %i)",
  { timeout: 60_000 },
  async (seed) => {
    cluster = await new BlockingCluster({ voterCount: 3, policy: {}, blockMs: BLOCK_MS, seed }).start()
    await cluster.write({ perSecond: 1_000, forMs: 40_000 })
    expect(new Set(cluster.snapshots.map(({ id }) => id)).size).toBe(3)
    expect(cluster.snapshots.filter(({ wasLeader }) => wasLeader)).toEqual([])
  },
)

test.each([
  { event: 'restarts', voterCount: 3, returns: true },
  { event: 'stays down', voterCount: 5, returns: false },
])(
  "if snapshots don't block, a leader keeps leading through its first one although one of $voterCount voters $event",
  { timeout: 60_000 },
  async ({ voterCount, returns }) => {
    cluster = await new BlockingCluster({ voterCount, policy: {}, blockMs: 0, seed: 1 }).start()
    const { leader } = cluster
    const { currentTerm } = leader.status()
    const follower = followerOf(cluster)
    await cluster.write({ perSecond: 1_000, forMs: 7_000 })
    await cluster.stopNode(follower)
    await cluster.clock.run(2_000)
    if (returns) await cluster.startNode(follower)
    await cluster.write({ perSecond: 1_000, forMs: 5_000 })
    await cluster.clock.runUntil(() => leader.status().snapshotIndex > 0, { stepMs: 500, withinMs: 60_000 })
    expect(leader.status()).toMatchObject({ role: 'leader', currentTerm })
  },
)

function followerOf({ voters, leader }: BlockingCluster): string {
  return voters.find((id) => id !== leader.id)!
}

async function writeRarely(target: BlockingCluster, load: Load): Promise<void> {
  for (let round = 0; round < 3; round++) {
    await target.write({ ...load, forMs: 100 })
    await target.clock.run(27_000)
  }
}

async function growCommands(target: BlockingCluster): Promise<void> {
  await target.write({ perSecond: 100, commandBytes: 1, forMs: 8_000 })
  await target.write({ perSecond: 10, commandBytes: 2_000, forMs: 45_000 })
}

async function restartFollower(target: BlockingCluster, load: Load): Promise<void> {
  await target.write({ ...load, forMs: 14_000 })
  const id = followerOf(target)
  await target.stopNode(id)
  await target.write({ ...load, forMs: 2_000 })
  await target.startNode(id)
  await target.write({ ...load, forMs: 24_000 })
}

async function stopFollower(target: BlockingCluster, load: Load): Promise<void> {
  await target.stopNode(followerOf(target))
  await target.write(load)
}

async function addLearner(target: BlockingCluster, load: Load): Promise<void> {
  await target.startNode('x')
  await target.settled(target.leader.addMember({ id: 'x', address: 'x:1', suffrage: 'learner' }))
  await target.write(load)
}
