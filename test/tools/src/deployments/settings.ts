// The settings of one run of the `deployments` profile, drawn from its seed. Each heartbeat is an entry replicated to
// every process, so a run's cost is its length in `aliveMs` times the square of its process count. Most runs are
// therefore small and short.
import type { MemberTags } from '../../../../dist/node/options/member-tags.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { ClusterShape } from '../../../../dist/testing/cluster/fault-plan.js'
import type { DiskSpeed } from '../../../../dist/testing/disk/virtual-disk.js'
import { HEALTHY_LINKS, type LinkFaults } from '../../../../dist/testing/world/link-faults.js'

/** Maximum number of concurrently running processes. */
export const MAX_PROCESSES = 9

/**
 * The documented silence thresholds, as multiples of `aliveMs`. After the first a spare takes over the vote; after the
 * second the member isn't expected to return.
 */
export const GONE = 3
export const LONG_GONE = 60

/** Coverage buckets that a batch of runs must hit. */
export const DEPLOYMENT_BUCKETS: readonly string[] = [
  'closedAtOnce',
  'done',
  'forgotten',
  'joined',
  'joinedAfterWipe',
  'outage',
  'votersChanged',
  'excluded',
  'hungApply',
  'hungDisk',
  'stalledReplaced',
  'zoneOutage',
  'small.grown',
  'small.replaced',
  'small.restarted',
  'small.shrunk',
  'small.failedRollout',
  'restartInOutage',
  'misconfigured',
  'copy.ended',
  'copy.refused',
  'damagedAgain',
  'setAside',
  'totalLoss',
  'bystander',
  'logRepaired',
  'secondCluster',
  'oldMembers.aged',
  'oldMembers.restarted',
  ...['failingDns', 'rejoined', 'slowCluster', 'withoutJoin'].map((name) => `emptyFounders.${name}`),
].map((name) => `deployments.${name}`)

/** Coverage buckets for the `churn` profile. */
export const CHURN_BUCKETS: readonly string[] = [
  ...['holderClosed', 'holderKilled', 'upgraded'].map((name) => `churn.${name}`),
  ...['done', 'joined', 'joinedAfterWipe', 'outage', 'setAside', 'votersChanged'].map((name) => `deployments.${name}`),
  ...['job', 'lock', 'queued', 'role'].map((name) => `layer.begins.${name}`),
  ...['pausedPastLease', 'queue.returned', 'queue.stalled', 'watch.reset'].map((name) => `layer.${name}`),
]

export type Operation =
  | 'oneMore'
  | 'oneLess'
  | 'newFirst'
  | 'allAtOnce'
  | 'restartEach'
  | 'calledOff'
  | 'hungPod'
  | 'scaleUp'
  | 'scaleDown'
  | 'leave'
  | 'outage'
  | 'kill'
  | 'cut'
  | 'pause'
  | 'lostDisk'
  | 'oldDisk'
  | 'damagedDisk'
  | 'copiedDisk'
  | 'hungDisk'
  | 'hungApply'
  | 'watchedHang'
  | 'zoneOutage'
  | 'exclude'
  | 'grow'
  | 'replaceSmall'
  | 'restartSmall'
  | 'shrink'
  | 'failedRollout'
  | 'restartInOutage'
  | 'misconfigure'

export interface DeploymentSettings {
  /** The cluster's shape. Its voters are the initial members. */
  readonly shape: ClusterShape & { readonly options: { readonly electionTimeoutMs: number } }
  readonly links: LinkFaults
  readonly disk: DiskSpeed
  readonly aliveMs: number
  /** The `voters` option of all processes. */
  readonly voters: number | undefined
  /** The `shrinkOnClose` option of all processes. */
  readonly shrinkOnClose: boolean
  /** The values from which a new process's options are picked. */
  readonly kinds: readonly MemberTags['votes'][]
  readonly zones: readonly (string | undefined)[]
  readonly leadership: readonly MemberTags['leadership'][]
  /** Processes that join before anything else happens. */
  readonly joiners: number
  readonly operations: readonly Operation[]
  /** The longest silence threshold that the end of the run waits for, as a multiple of `aliveMs`. */
  readonly patience: 0 | typeof GONE | typeof LONG_GONE
}

const ROLLOUTS: readonly Operation[] = ['oneMore', 'oneLess', 'newFirst', 'allAtOnce', 'allAtOnce', 'restartEach']
const FAILED_ROLLOUTS: readonly Operation[] = ['calledOff', 'hungPod']
const SCALING: readonly Operation[] = ['scaleUp', 'scaleDown', 'scaleDown', 'leave', 'outage', 'exclude']
const DISKS: readonly Operation[] = ['lostDisk', 'oldDisk', 'damagedDisk', 'damagedDisk', 'damagedDisk', 'copiedDisk']
const ZONES: readonly Operation[] = ['zoneOutage', 'zoneOutage']
const HANGS: readonly Operation[] = ['hungDisk', 'hungApply', 'watchedHang', 'watchedHang', 'watchedHang']
const FAULTS: readonly Operation[] = ['kill', 'kill', 'cut', 'cut', 'pause', ...ZONES, ...DISKS, ...HANGS]
const SMALL: readonly Operation[] = ['grow', 'replaceSmall', 'restartSmall', 'shrink']
const ALL = [...ROLLOUTS, ...FAILED_ROLLOUTS, ...SCALING, ...FAULTS]

/** Fractions of runs that wait for the `GONE` and `LONG_GONE` thresholds. */
const PATIENT_RATIO = 0.25
const VERY_PATIENT_RATIO = 0.01
/** Of the runs that start with one or two members, the fraction in which the cluster never exceeds three processes. */
const SMALL_RATIO = 0.5
/** Fraction of runs that set `shrinkOnClose`: one value for clusters of up to three processes, and one for the rest. */
const SHRINKING_RATIOS = { small: 0.5, other: 0.15 }
/** Fraction of runs that end with a fault that would expose an unrequested change in the number of voters. */
const SIZE_FAULT_RATIO = 0.15
/** Fraction of runs in which one process gets a wrong `voters` option for a while. */
const MISTAKE_RATIO = 0.08

export function drawDeployments(random: SimulationRandom): DeploymentSettings {
  const electionTimeoutMs = random.pick([500, 1_000])
  const latencyMs = random.pick([2, 10, 30])
  const writeMs = random.pick([1, 5, 25])
  const snapshot = { everyEntries: random.pick([20, 60]), trailingEntries: random.pick([0, 5]) }
  const timings = { electionTimeoutMs, heartbeatIntervalMs: Math.floor(electionTimeoutMs / 3) }
  const founders = random.pick([1, 1, 1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5, random.pick([4, 5, 5, 7])])
  const patience = random.chance(VERY_PATIENT_RATIO) ? LONG_GONE : random.chance(PATIENT_RATIO) ? GONE : 0
  const usual = random.pick([ALL, ALL, [...ROLLOUTS, ...FAILED_ROLLOUTS, ...SCALING], [...FAULTS, ...SCALING]])
  const isSmall = founders <= 3 && random.chance(founders < 3 ? SMALL_RATIO : SMALL_RATIO / 10)
  const mix = isSmall ? SMALL : usual
  const joiners = random.pick(
    isSmall ? [0, Math.max(0, 2 - founders), 3 - founders] : founders < 3 ? [0, 1, 2, 2, 3] : [0, 0, 0, 0, 1, 1, 2],
  )
  // Draw from a separate random stream, so that the regression seeds keep their other settings.
  const sizing = random.fork('sizing')
  const sizeFault: Operation = founders + joiners < 3 ? 'failedRollout' : 'restartInOutage'
  const last: Operation[] = sizing.chance(SIZE_FAULT_RATIO) ? [sizeFault] : []
  if (sizing.fork('mistake').chance(MISTAKE_RATIO)) last.unshift('misconfigure')
  return {
    shape: { voters: founders, options: { ...timings, ...(random.chance(0.3) ? { snapshot } : {}) } },
    links: { ...HEALTHY_LINKS, latencyMs: [latencyMs / 10, latencyMs], duplicateRatio: random.pick([0, 0, 0.05]) },
    disk: { readMs: [0.01, 0.1], writeMs: [writeMs / 10, writeMs] },
    aliveMs: electionTimeoutMs * random.pick([2, 2, 3]),
    voters: random.pick([undefined, undefined, undefined, 3, 3, random.pick([1, 5, 7])]),
    kinds: random.pick([['may'], ['may'], ['may', 'may', 'diskless'], ['may', 'may', 'never', 'diskless']] as const),
    zones: random.pick([[undefined], [undefined], ['north', 'south'], ['north', 'south', 'west']]),
    leadership: random.chance(0.1) ? [undefined, 'prefer', 'avoid'] : [undefined],
    joiners: Math.min(joiners, MAX_PROCESSES - founders),
    operations: [...Array.from({ length: random.pick([1, 1, 1, 2, 2, 3]) }, () => random.pick(mix)), ...last],
    patience,
    shrinkOnClose: sizing.chance(SHRINKING_RATIOS[isSmall ? 'small' : 'other']),
  }
}

/**
 * Fraction of `churn` runs that use a queue and, of those, the fraction that start with a release that doesn't support
 * queues.
 */
const QUEUE_RATIO = 0.6
const UPGRADE_RATIO = 0.3

export function drawChurn(random: SimulationRandom): DeploymentSettings & { hasQueue: boolean; upgrades: boolean } {
  const drawn = drawDeployments(random)
  const hasQueue = random.chance(QUEUE_RATIO)
  const upgrades = hasQueue && random.chance(UPGRADE_RATIO)
  // An upgrade is a single rollout, because an old release that was removed while offline correctly stops when it
  // returns.
  const operations = upgrades ? [random.pick(ROLLOUTS)] : [...drawn.operations, random.pick(FAULTS)]
  // Cap the patience: a minute of silence under this load would dominate the search time.
  return { ...drawn, operations, hasQueue, upgrades, patience: drawn.patience === 0 ? 0 : GONE }
}
