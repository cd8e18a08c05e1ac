// The limits of a replicated Level database. docs/reference/replicated-level.md says what happens at each.

const MIB = 1024 * 1024

interface LevelLimits {
  /** Maximum number of open iterators and read snapshots on one `LevelState`. */
  readonly views: number
  /**
   * Maximum total size of the write buffers that are already on disk, but that open iterators and read snapshots keep
   * in memory.
   */
  readonly viewBytes: number
  /**
   * Maximum number of long range reads that keep a LevelDB iterator open. Each such iterator retains up to two
   * memtables and its own version of the table files. For range reads beyond this number, each commit instead saves the
   * old values that it overwrites.
   */
  readonly pinnedScans: number
  /** Maximum size of the queued writes of one `ReplicatedLevel`. */
  readonly queuedBytes: number
  /** Maximum size of one write, as `encodeBatch` counts it. */
  readonly writeBytes: number
  /**
   * The most keys that one log entry stages, merges or expires. This bounds how long applying the entry blocks the
   * event loop.
   */
  readonly stepKeys: number
  /** An upload is aborted when it has received no part for this long, in log time. */
  readonly uploadIdleMs: number
  /** The default size of a database's history. */
  readonly retentionBytes: number
  /** Concurrent writes share a log entry up to this size, which is also the size of a part of an upload. */
  readonly groupBytes: number
  /** A range is read in pages of at most this many entries. */
  readonly pageEntries: number
  /** A page of a range read ends once it holds this many bytes. */
  readonly pageBytes: number
  /** In one turn of the event loop, all feeds together read about this many bytes to catch up, and decode as many. */
  readonly feedTurnBytes: number
  readonly nameLength: number
}

export const LEVEL_LIMITS: LevelLimits = {
  views: 10_000,
  viewBytes: 256 * MIB,
  pinnedScans: 4,
  queuedBytes: 256 * MIB,
  writeBytes: 256 * MIB,
  stepKeys: 1_024,
  uploadIdleMs: 30_000,
  retentionBytes: 256 * MIB,
  groupBytes: MIB / 2,
  pageEntries: 4_096,
  pageBytes: MIB,
  feedTurnBytes: MIB / 8,
  nameLength: 255,
}

/** Approximate memory overhead of one write, besides its key and value, in bytes. */
export const WRITE_OVERHEAD_BYTES = 256

/** The longest time to live: over 3,000 years, as for the keys of a replicated map. */
export const MAX_TTL_MS = 1e14
