// The disk space in a node's status, and the wording that errors, log lines and findings share.

/** The space on the volume of a node's log. Sizes are in bytes. */
export interface DiskSpaceStatus {
  /**
   * `low`: less than twice the reserve is free, or a full snapshot would no longer fit. `reserve`: the reserve is in
   * use. `full`: less than a quarter of the reserve is left, so the node accepts no entries.
   */
  readonly level: 'ok' | 'low' | 'reserve' | 'full'
  /** Space that the node may still write to. Excludes the headroom for LevelDB; see `limits.diskReserveBytes`. */
  readonly freeBytes: number
  /** Free space on the volume, as `df` shows it. */
  readonly volumeFreeBytes: number
  /** Space that the node leaves free; see `limits.diskReserveBytes`. */
  readonly reserveBytes: number
  /** Estimate of the space that would be left to spare after a full snapshot. Negative if one would no longer fit. */
  readonly spareAfterSnapshotBytes: number
  /** Whether commands that add data are rejected with RAFT_NO_SPACE, because of this disk or those of other voters. They may only be pausing for a snapshot. */
  readonly refusesAdditions: boolean
  /** Calls that this node has rejected with RAFT_NO_SPACE since it started. */
  readonly refusedCalls: number
  /** How much space is needed, and the remedies that work now. Undefined while the level is `ok` and nothing is refused. */
  readonly advice?: string | undefined
}

/** The advice where the cause may be another voter's disk, or may pass by itself. */
export const RETRY_ADVICE =
  'try again shortly, or with less data, because a snapshot may free space; if this persists, follow the advice in status().diskSpace of each voter'

export function mebibytes(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`
}

/** Describes a disk whose level isn't `ok`, as a sentence without its full stop. */
export function spaceText(id: string, status: DiskSpaceStatus): string {
  const { level, volumeFreeBytes, spareAfterSnapshotBytes } = status
  const figures = `The disk of '${id}' has ${mebibytes(volumeFreeBytes)} free`
  if (level === 'full') return `${figures}: the node accepts no entries and no commands`
  if (level === 'reserve') return `${figures}: commands that add data are refused unless a majority has more space`
  if (spareAfterSnapshotBytes < 0) {
    return `${figures}: a full snapshot, which a backup or a lagging member needs, would probably not fit`
  }
  return `${figures}: commands that add data will be refused once a majority has reached its reserve`
}
