// The settings that a seed draws for a run of the `level` profile, and the coverage that the profile requires.
import { COMMIT_BYTES, COMMIT_INTERVAL_MS } from '../../../../dist/node/rules/disk-rules.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { WriteKind } from '../../../../dist/testing/disk/virtual-databases.js'
import { drawLayer, type LayerSettings } from '../cluster-profile/layer-settings.js'
import type { NemesisKind } from '../swarm/nemesis-kinds.js'

const WRITE_KINDS: readonly WriteKind[] = ['commit', 'restore', 'restoreCommit', 'switch']

export interface LevelSettings
  extends Pick<LayerSettings, 'shape' | 'links' | 'disk' | 'nemesis' | 'durationMs' | 'maxEvents'> {
  /** The election timeout, in ms. */
  readonly unitMs: number
  /** The time and size thresholds for committing to LevelDB, which replace the library's defaults. */
  readonly commitIntervalMs: number
  readonly commitBytes: number
  /** The maximum duration of a write to LevelDB, as a multiple of the duration of a log write. */
  readonly commitWrites: number
  /** For each kind of write, the fraction of writes during or soon after which the node loses power. */
  readonly cutRatios: Readonly<Record<WriteKind, number>>
  /** Fraction of the reads from LevelDB that let other events happen before they return. */
  readonly slowReadRatio: number
  /** Whether the run also isolates one node after another, each for so long that it needs a snapshot. */
  readonly hasLaggards: boolean
  readonly feedBytes: number
  /** The values of the option `retentionBytes` that each process draws from. */
  readonly retentions: readonly (number | undefined)[]
  /** Whether the run ends by isolating a node until its feeds fail. */
  readonly cutsOffFeeds: boolean
  /** The nodes' `limits.commandBytes`. */
  readonly commandBytes: number
  /** The values that replace those of `LEVEL_LIMITS`, so that small writes take many steps. */
  readonly limits: { readonly stepKeys: number; readonly pageBytes: number; readonly uploadIdleMs: number }
  /** The longest delay of a tick during the faults. It keeps uploads unmerged, and expired keys undeleted. */
  readonly tickDelayMs: number
  /** The fractions of the writes that are large, and of the puts that have `ttlMs`. */
  readonly largeRatio: number
  readonly expiryRatio: number
  readonly databases: readonly string[]
  /** The keys of each database, sorted. */
  readonly keys: readonly string[]
  readonly clientsPerNode: number
  readonly thinkMs: number
  readonly timeoutMs: number
}

/** The maximum number of events in the fault phase. */
const MAX_EVENTS = 1_600

/** A change feed buffer of this size is large enough to hold every change of a run. */
export const AMPLE_FEED_BYTES = 16 * 1024 * 1024

/** The usual `limits.commandBytes` of a run. */
export const SMALL_COMMAND_BYTES = 1_024

/** A time to live that outlasts every run. */
export const LONG_TTL_MS = 1e9

/** The name of each database's sublevel. */
export const SUBLEVEL = 'sub'

/** The database names. One name is a prefix of the other, which exposes a range that reads beyond its database. */
const DATABASES = ['shop', 'shops']

const FAULT_MIXES: readonly (readonly NemesisKind[])[] = [
  ['isolateLeader', 'partition', 'cut', 'snapshot'],
  ['crash', 'crashLeader', 'installLate', 'snapshot'],
  ['crashLoop', 'crashNewLeader', 'crashAll', 'crashStarting', 'crashAtEffect'],
  ['pause', 'pauseLeader', 'sleepingMinority', 'partition'],
  ['wipe', 'crash', 'partition', 'installLate'],
  ['stop', 'stop', 'failWrite', 'fullDisk', 'hangDisk', 'slowDisk'],
  ['deafLeader', 'strandWrites', 'clog', 'reset', 'transfer', 'partition'],
  ['wallClock', 'clockRate', 'crashLeader', 'isolateLeader'],
]

export function drawLevel(random: SimulationRandom): LevelSettings {
  const { shape, links, disk } = drawLayer(random.fork('layer'))
  const unitMs = shape.options.electionTimeoutMs
  const snapshot = { everyEntries: random.pick([3, 3, 8, 40]), trailingEntries: random.pick([0, 0, 0, 5]) }
  const cutRatio = (): number => random.pick([0, 0.2, 0.6])
  // The number of keys matters, because an iterator's first page has 16 entries, and a write buffer sorts its keys once
  // more than 64 are unsorted.
  const keyCount = random.pick([3, 10, 45])
  const commandBytes = random.pick([1, 1, 1, 1, 1, 1_024]) * SMALL_COMMAND_BYTES
  const options = { ...shape.options, snapshot, limits: { commandBytes } }
  return {
    links,
    disk,
    unitMs,
    commandBytes,
    maxEvents: MAX_EVENTS,
    shape: { voters: random.pick([1, 2, 3, 3, 3, 3, 3, 3, 3, 5]), options },
    nemesis: {
      kinds: random.pick(FAULT_MIXES),
      intervalMs: [unitMs / 2, 3 * unitMs],
      durationMs: [unitMs / 2, unitMs * random.pick([2, 5])],
    },
    durationMs: unitMs * random.integer(15, 40),
    commitIntervalMs: random.pick([COMMIT_INTERVAL_MS, unitMs / 20, 3 * unitMs]),
    commitBytes: random.pick([COMMIT_BYTES, 1_000]),
    commitWrites: random.pick([1, 4, 10]),
    cutRatios: { commit: cutRatio() / 15, restore: cutRatio(), restoreCommit: cutRatio(), switch: cutRatio() },
    slowReadRatio: random.pick([0, 0.1, 0.5]),
    hasLaggards: random.chance(0.7),
    feedBytes: random.pick([AMPLE_FEED_BYTES, AMPLE_FEED_BYTES, 4_000]),
    retentions: random.pick([[undefined], [undefined], [3_000], [600, 6_000, undefined]]),
    cutsOffFeeds: random.chance(0.1),
    limits: {
      stepKeys: random.pick([2, 2, 4, 1_024]),
      pageBytes: random.pick([1_000, 2 ** 20]),
      uploadIdleMs: unitMs * random.pick([1, 4]),
    },
    tickDelayMs: unitMs * random.pick([0, 1, 3]),
    largeRatio: random.pick([0.02, 0.15, 0.4]),
    expiryRatio: random.pick([0, 0.3, 0.7]),
    databases: DATABASES.slice(0, random.integer(1, 2)),
    // The keys are not ASCII, and many are prefixes of other keys.
    keys: Array.from({ length: keyCount }, (_, at) => `${at % 3 === 1 ? `!${SUBLEVEL}!` : ''}é${at}`).sort(),
    clientsPerNode: random.integer(1, 3),
    thinkMs: unitMs * random.pick([0.1, 0.3, 0.6]),
    timeoutMs: unitMs * random.pick([0.5, 2, 8]),
  }
}

/** The coverage counters that a long run of the `level` profile must hit. */
export const LEVEL_BUCKETS: readonly string[] = [
  // Crashes and failures of the disk
  ...WRITE_KINDS.flatMap((kind) => [`level.crash.${kind}.kept`, `level.crash.${kind}.lost`]),
  'level.crash.afterRestore',
  'level.failedWrite.commit',
  'level.putBack',
  'level.wiped',
  'message.installSnapshot',
  // Calls
  'level.read.ok',
  'level.range.ok',
  'level.keys.ok',
  'level.write.ok',
  'level.write.rejected',
  'level.write.unknown',
  'level.command.ok',
  'level.command.unknown',
  'level.conflict',
  'level.conditionHeld',
  'level.sharedEntry',
  'level.unknownWasApplied',
  'level.appliedDuringCommit',
  'level.update.ok',
  'level.update.retried',
  'level.transact.ok',
  'level.transact.retried',
  'level.clear.ok',
  'level.clear.unknown',
  // Large writes and expiry
  ...['committed', 'conflict', 'abandoned'].map((end) => `level.upload.${end}`),
  ...['open', 'committed', 'aborted'].flatMap((stage) => [
    `level.upload.${stage}.restart`,
    `level.upload.${stage}.restore`,
  ]),
  'level.expiry.deleted',
  // Iterators
  'level.iterator.forward',
  'level.iterator.reverse',
  'level.iterator.severalPages',
  'level.iterator.spansCommit',
  'level.iterator.spansRestore',
  // Change feeds
  'level.feed.change',
  'level.feed.fromNodeAhead',
  'level.feed.gap.evicted',
  'level.feed.upload',
  'level.feed.progress',
  'level.feed.fromHistory',
  'level.feed.cutOff',
]
