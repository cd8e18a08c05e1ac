// The settings of one run of the `regions` profile, drawn from its seed: where the members are, how fast their lines
// are, and which timings they use.
import type { NodeId } from '../../../../dist/core/types.js'
import { DEFAULTS } from '../../../../dist/node/options/options.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { bootstrapOf } from '../../../../dist/testing/cluster/cluster-shape.js'
import type { ClusterShape } from '../../../../dist/testing/cluster/fault-plan.js'

/** Where a member is, and how fast its line is. Members in one region are `LOCAL_ROUND_TRIP_MS` apart. */
interface Site {
  readonly region: number
  /** The region's share of each round trip to another region, in ms. */
  readonly distanceMs: number
  readonly bytesPerMs: number
}

export interface RegionSettings {
  readonly shape: ClusterShape
  readonly electionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly sites: ReadonlyMap<NodeId, Site>
  readonly maxRoundTripMs: number
  readonly minBytesPerMs: number
  /** Whether the election timeout is at least ten round trips, as `docs/how-to/run-in-production.md` asks. */
  readonly followsGuide: boolean
  /** The size of the largest payload. */
  readonly largeBytes: number
  /** How long a process may go without a heartbeat, in ms. A heartbeat has time to wait for a large payload. */
  readonly aliveMs: number
}

const LOCAL_ROUND_TRIP_MS = 2
const ROUND_TRIPS_PER_TIMEOUT = 10
const BYTES_PER_MS_AT_ONE_MBIT = 125
const DEFAULT_ALIVE_MS = 10_000

export function drawRegions(random: SimulationRandom): RegionSettings {
  const members = { voters: random.pick([3, 3, 5]), learners: random.pick([0, 0, 1]) }
  const ids = bootstrapOf({ ...members, options: {} }).map(({ id }) => id)
  const layout = random.pick(['guide', 'guide', 'default', 'beyond'] as const)
  const sites = drawSites(random, ids, layout === 'beyond')
  const all = [...sites.values()]
  const maxRoundTripMs = Math.max(...all.flatMap((one) => all.map((other) => roundTripMs(one, other))))
  const minBytesPerMs = Math.min(...all.map(({ bytesPerMs }) => bytesPerMs))
  const guideMs = ROUND_TRIPS_PER_TIMEOUT * Math.ceil(maxRoundTripMs)
  const electionTimeoutMs = Math.max(DEFAULTS.electionTimeoutMs, layout === 'guide' ? guideMs : 0)
  const timings = { electionTimeoutMs, heartbeatIntervalMs: electionTimeoutMs / 5 }
  const largeBytes = random.pick([100_000, 300_000, 600_000])
  return {
    ...timings,
    sites,
    maxRoundTripMs,
    minBytesPerMs,
    largeBytes,
    shape: { ...members, options: timings },
    followsGuide: electionTimeoutMs >= guideMs,
    aliveMs: Math.max(DEFAULT_ALIVE_MS, 10 * electionTimeoutMs) + Math.ceil((6 * largeBytes) / minBytesPerMs),
  }
}

/** Returns the round trip between two members, in ms. */
export function roundTripMs(one: Site, other: Site): number {
  return one.region === other.region ? LOCAL_ROUND_TRIP_MS : one.distanceMs + other.distanceMs
}

/** @param hasOutpost - whether the last member is more than a default election timeout away from all others */
function drawSites(random: SimulationRandom, ids: readonly NodeId[], hasOutpost: boolean): Map<NodeId, Site> {
  const distancesMs = [random.between(2, 40), random.between(10, 80), random.between(10, 120)]
  const slow = random.pick(ids)
  return new Map(
    ids.map((id, at): [NodeId, Site] => {
      const mbit = id === slow ? random.pick([1, 1, 2, 10]) : random.pick([20, 100, 100])
      const bytesPerMs = mbit * BYTES_PER_MS_AT_ONE_MBIT
      if (hasOutpost && id === ids.at(-1)) return [id, { region: -1, distanceMs: random.between(520, 800), bytesPerMs }]
      // The first and the third member are always in different regions, so that no run is without distance.
      const region = at === 0 ? 0 : random.pick(at === 2 ? [1, 2] : [0, 0, 1, 2])
      return [id, { region, distanceMs: distancesMs[region] ?? 0, bytesPerMs }]
    }),
  )
}

/** Coverage buckets that a batch of runs of this profile must hit at least once. */
export const REGION_BUCKETS: readonly string[] = [
  'fault.crash',
  'fault.reset',
  'regions.crossed.again',
  'regions.crossed.slowly.appendEntries',
  'regions.crossed.slowly.proposeRequest',
  'regions.done.job',
  'regions.done.largePropose',
  'regions.done.largeWrite',
  'regions.done.propose',
  'regions.done.read',
  'regions.done.write',
  'regions.dropped.appendEntries',
  'regions.dropped.appendEntriesResponse',
  'regions.dropped.proposeRequest',
  'regions.dropped.proposeResponse',
  'regions.dropped.readIndexRequest',
  'regions.dropped.readIndexResponse',
  'regions.read.beyondTimeout',
  'regions.read.onLearner',
  'regions.roleKept',
  'regions.stop.follower',
  'regions.stop.forwardAfterNotice',
  'regions.stop.leader',
]
