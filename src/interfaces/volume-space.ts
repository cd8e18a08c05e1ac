// What a store reports about the volume that holds its files.

/** The space on a volume, in bytes. */
export interface VolumeSpace {
  /** Bytes that this process may still write. */
  readonly freeBytes: number
  /** Size of the volume. */
  readonly totalBytes: number
}
