// Measures a catch-up in virtual time, as users see it: the share of the link that it uses, and the delay of writes.
import { bytesCodec, type Limits } from 'helios-raft'
import { type FarCluster, startFarCluster } from './far-cluster.js'
import { SeededRandom } from './seeded-random.js'

export interface CatchUp {
  readonly seed: number
  readonly from: 'a snapshot' | 'the log'
  /** The bytes that each lagging member lacks. */
  readonly sizeBytes: number
  readonly bytesPerSecond: number
  readonly roundTripMs: number
  /** Whether all of the leader's messages share that rate. Otherwise each link to a lagging member has it. */
  readonly isUplink?: boolean
  /** The members that lag. `c` is a voter, and the others are learners. */
  readonly lagging?: string
  readonly entryBytes?: number
  /** Share of the rate that writes need for each follower. Without it, a tiny write is timed every 100 ms. */
  readonly writeShare?: number
  readonly limits?: Limits
  /** When to give up. */
  readonly limitMs?: number
  /** Adds further conditions, just before the members return. */
  readonly prepare?: (world: FarCluster, random: SeededRandom) => void
}

const WRITE_INTERVAL_MS = 100
const MAX_COMMAND_BYTES = 16_000
const LIMIT_MS = 60_000

export async function measureCatchUp(conditions: CatchUp) {
  const {
    seed,
    from,
    sizeBytes,
    bytesPerSecond,
    roundTripMs,
    isUplink = false,
    lagging = 'c',
    writeShare = 0,
  } = conditions
  const random = new SeededRandom(seed)
  const world = await leaveBehind(conditions)
  const { clock } = world
  const leader = world.node('a')
  await clock.run(random.below(4_000))
  if (isUplink) world.uplinks['a'] = bytesPerSecond
  for (const id of lagging) {
    world.roundTrips[`a${id}`] = roundTripMs
    if (!isUplink) world.rates[`a${id}`] = bytesPerSecond
  }
  world.delayMs = ({ to }) => (lagging.includes(to) ? (random.below(1_000) * roundTripMs) / 60_000 : 0)
  conditions.prepare?.(world, random)
  world.sent.length = 0

  const { currentTerm, lastIndex } = leader.status()
  const beganMs = clock.now()
  const { limitMs = LIMIT_MS } = conditions
  await world.settled(Promise.all([...lagging].map((id) => world.start(id))))
  const writeBytes = Math.max(1, (writeShare * bytesPerSecond * WRITE_INTERVAL_MS) / 1_000)
  const commandCount = Math.ceil(writeBytes / MAX_COMMAND_BYTES)
  const commands = Array<Uint8Array>(commandCount).fill(new Uint8Array(writeBytes / commandCount))
  const writes: Promise<number>[] = []
  const lastIndexes = [lastIndex]
  // Under load, a member has caught up once it has what the leader had a moment ago.
  const recentCount = 2 + Math.ceil((2 * roundTripMs) / WRITE_INTERVAL_MS)
  const isLevel = (id: string) => world.node(id).status().lastApplied >= (lastIndexes.at(-recentCount) ?? lastIndex)
  while (![...lagging].every(isLevel) && clock.now() - beganMs < limitMs) {
    writes.push(world.timed(leader.proposeMany(commands)).catch(() => Number.POSITIVE_INFINITY))
    await clock.run(WRITE_INTERVAL_MS)
    lastIndexes.push(leader.status().lastIndex)
  }
  const tookMs = clock.now() - beganMs
  const writesMs = (await world.settled(Promise.all(writes))).sort((one, other) => one - other)
  const elections = leader.status().currentTerm - currentTerm
  const chunkBytes = world.sent.reduce((sum, { message }) => sum + ('chunk' in message ? message.chunk.length : 0), 0)
  await world.stop()
  world.sent.length = 0

  const spareShare = 1 - writeShare * (isUplink ? 1 + lagging.length : 1)
  const leastMs =
    (1_000 * sizeBytes * (isUplink ? lagging.length : 1)) / (bytesPerSecond * spareShare) + 2 * roundTripMs
  return {
    tookMs,
    /** The speed of the catch-up, divided by the best possible. */
    share: leastMs / tookMs,
    medianWriteMs: writesMs[writesMs.length >> 1]!,
    longestWriteMs: writesMs.at(-1)!,
    elections,
    /** Snapshot bytes sent per byte that was needed. */
    sentRatio: from === 'a snapshot' ? chunkBytes / (sizeBytes * lagging.length) : 1,
  }
}

async function leaveBehind(conditions: CatchUp): Promise<FarCluster> {
  const { seed, from, sizeBytes, lagging = 'c', entryBytes = 4_096, limits = {} } = conditions
  const learners = lagging.replace('c', '')
  const world = await startFarCluster({
    ids: `abc${learners}`,
    learners,
    seed,
    snapshotBytes: sizeBytes,
    node: { codec: bytesCodec, limits, snapshot: { everyEntries: Infinity, everyBytes: Infinity, trailingEntries: 0 } },
  })
  const leader = world.node('a')
  await world.stop(lagging)
  await world.clock.run(1_000)
  const command = new Uint8Array(entryBytes)
  for (let left = from === 'the log' ? Math.round(sizeBytes / entryBytes) : 1; left > 0; left -= 100) {
    await world.settled(leader.proposeMany(Array.from({ length: Math.min(left, 100) }, () => command)))
  }
  if (from === 'a snapshot') await world.settled(leader.takeSnapshot())
  await world.clock.run(500)
  return world
}
