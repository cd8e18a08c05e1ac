// The settings that a seed draws for a run with states on disk, and the coverage that the `disk` profile requires. The
// settings come from a separate random stream, so a fault script needs only `set statesOnDisk true`.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { COMMIT_BYTES, COMMIT_INTERVAL_MS } from '../../../../dist/node/rules/disk-rules.js'
import type { SessionSettings } from '../swarm/session-clients.js'

/**
 * In the default profile, seeds up to this one never keep state on disk. The regression seeds, tests and deliberately
 * injected bugs rely on those runs staying the same.
 */
export const LAST_SEED_WITHOUT_STATES = 1_000n
/** Fraction of the default profile's seeds above `LAST_SEED_WITHOUT_STATES` that have states on disk. */
export const STATES_RATIO = 0.2

/** The events right after which a run may crash a node. */
export const MOMENTS = [
  'commitBegun',
  'commitLanded',
  'checkpointStored',
  'snapshotBegun',
  'snapshotReceived',
  'restoreBegun',
  'restored',
  'restoreCommitted',
] as const

export type Moment = (typeof MOMENTS)[number]

const STATE_FAULTS = ['crash', 'crash', 'crash', 'lag', 'lag', 'backup', 'fail', 'hang', 'damage', 'swap'] as const

export type StateFault = (typeof STATE_FAULTS)[number]

export interface DiskSettings {
  /** The election timeout, in ms. */
  readonly unitMs: number
  /**
   * Whether the state machine combines two sub-state machines on disk and one in memory. Otherwise it is a single state
   * on disk.
   */
  readonly isCombined: boolean
  /**
   * Commands with a lower number are never routed to the second on-disk state machine, so it is unused early in the
   * run.
   */
  readonly firstOfSecondPart: number
  /** Whether the first incarnation of each node keeps everything in memory. */
  readonly upgrades: boolean
  /** The commit thresholds that replace the library's defaults. */
  readonly commitIntervalMs: number
  readonly commitBytes: number
  /**
   * Whether the minimum amount of log that is kept for lagging peers drops to zero during the faults, so that the
   * amount depends only on the snapshot's size.
   */
  readonly limitsLogForPeers: boolean
  /** The padding that each state on disk adds to a full snapshot, in bytes. */
  readonly paddingBytes: number
  /** The maximum duration of a commit, as a multiple of the duration of a log write. */
  readonly commitWrites: number
  readonly faults: readonly StateFault[]
  readonly intervalMs: readonly [min: number, max: number]
  /** Settings for session clients, used only if the run's other settings include no such clients. */
  readonly sessions: SessionSettings | undefined
}

export function drawDiskSettings(random: SimulationRandom, unitMs: number): DiskSettings {
  const pace = unitMs * random.pick([0.3, 1, 3])
  const sessions: SessionSettings = {
    clients: random.integer(1, 4),
    thinkMs: [0, unitMs / random.pick([4, 20])],
    timeoutMs: [unitMs / random.pick([20, 4]), unitMs * random.pick([1, 4])],
    ttlMs: [unitMs / 4, unitMs * 8],
    expiringRatio: random.pick([0, 0.3]),
  }
  return {
    unitMs,
    isCombined: random.chance(0.6),
    firstOfSecondPart: random.pick([0, 0, 30, 100]),
    upgrades: random.chance(0.25),
    commitIntervalMs: random.pick([COMMIT_INTERVAL_MS, unitMs / 50, unitMs / 4, 3 * unitMs]),
    commitBytes: random.pick([COMMIT_BYTES, 1_000, 4_000]),
    limitsLogForPeers: random.chance(0.4),
    paddingBytes: random.pick([0, 100, 1_000]),
    commitWrites: random.pick([1, 1, 4, 20]),
    faults: STATE_FAULTS.filter(() => random.chance(0.6)),
    intervalMs: [pace / 4, 2 * pace],
    sessions: random.chance(0.6) ? sessions : undefined,
  }
}

/** The coverage counters that a long run of the `disk` profile must hit. */
export const DISK_BUCKETS: readonly string[] = [
  // Crash points
  'state.crash.beforeCommit',
  'state.crash.withinCommit.kept',
  'state.crash.withinCommit.lost',
  'state.crash.betweenParts',
  'state.crash.beforeCheckpoint',
  'state.crash.beforeCompaction',
  'state.crash.writingFull',
  'state.crash.receivingFull',
  'state.crash.beforeRestore',
  'state.crash.withinRestore',
  'state.crash.afterRestore',
  'state.crash.afterRestoreCommit',
  // Commits
  'hit.failedCommit',
  'hit.hungCommit',
  'state.appliedDuringCommit',
  'state.snapshotAbandonedDuringCommit',
  // States found at startup
  'state.start.ahead',
  'state.start.upgraded',
  'state.caughtUp.older',
  'state.caughtUp.wiped',
  'state.refused.damaged',
  'state.refused.foreign',
  'state.refused.logOlder',
  'state.refused.logWiped',
  'state.refused.lostCommit',
  'state.refused.older',
  'state.refused.wiped',
  'state.putBackWithLog',
  'state.wipedWithLog',
  // Damage that is detected while the node runs
  'state.damage.apply',
  'state.damage.commit',
  'state.damage.query',
  'state.damage.snapshot',
  // Snapshots that are sent to a peer or to a backup
  'state.backup.done',
  'state.copyReplaced',
  'state.logKeptForPeer',
  'message.installSnapshot',
  'session.answered',
  'session.resumed',
]
