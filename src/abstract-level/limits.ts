// The limits of a replicated Level database. docs/reference/replicated-level.md says what happens at each.

const MIB = 1024 * 1024

interface LevelLimits {
  /** Iterators and snapshots that are open on one `LevelState`. */
  readonly views: number
  /** Memory of committed write buffers that open iterators and snapshots still read from. */
  readonly viewBytes: number
  /** Memory of the writes of one `ReplicatedLevel` that wait for their turn. */
  readonly queuedBytes: number
  /** Concurrent writes share a log entry up to this size. */
  readonly groupBytes: number
  /** A range is read in pages of at most this many entries. */
  readonly pageEntries: number
  /** A page ends with the entry that reaches this size. */
  readonly pageBytes: number
  readonly nameLength: number
}

export const LEVEL_LIMITS: LevelLimits = {
  views: 10_000,
  viewBytes: 256 * MIB,
  queuedBytes: 256 * MIB,
  groupBytes: MIB / 2,
  pageEntries: 4_096,
  pageBytes: MIB,
  nameLength: 255,
}

/** Approximate memory of one write besides its key and value, in bytes. */
export const WRITE_OVERHEAD_BYTES = 256
