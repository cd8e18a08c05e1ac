// What a store reports about the volume that holds its files, and how much of that volume a node leaves free.

/** The space on a volume, in bytes. */
export interface VolumeSpace {
  /** Bytes that this process may still write. */
  readonly freeBytes: number
  /** Size of the volume. */
  readonly totalBytes: number
}

const RESERVE_SHARE = 1 / 5
const MAX_DEFAULT_RESERVE_BYTES: number = 512 * 1024 * 1024

/** Returns the default reserve of a volume. The cap keeps a large, nearly full disk writable. */
export function defaultReserveBytes({ totalBytes }: VolumeSpace): number {
  return Math.min(Math.floor(totalBytes * RESERVE_SHARE), MAX_DEFAULT_RESERVE_BYTES)
}

/** A margin above the reserve, as a share of it. Optional work leaves it free, so that commands aren't refused. */
export const MARGIN_SHARE: number = 1 / 4
