// The unit in which `statfs` counts blocks.

/** FUSE, which includes virtiofs, and Docker Desktop's shares. Their `bsize` may be the preferred size of a transfer. */
const HOST_SHARES: readonly number[] = [0x65735546, 0x6a656a63]

/** Returns the unit of `statfs`'s block counts in bytes, or NaN if unknown. Older Node.js releases omit `frsize`. */
export function blockBytesOf({ type, bsize, frsize }: { type: number; bsize: number; frsize?: number }): number {
  return frsize || (HOST_SHARES.includes(type) && bsize > 4096 ? Number.NaN : bsize)
}
