// CRC-32 (zlib polynomial) for on-disk data and frames. Node only: it uses zlib's native code, so this file must not be
// reachable from the package's root entry point.
import { crc32 as zlibCrc32 } from 'node:zlib'

/** Returns the CRC-32 of `bytes` as an unsigned 32-bit integer. `seed` is the CRC of the preceding data. */
export function crc32(bytes: Uint8Array, seed: number = 0): number {
  return zlibCrc32(bytes, seed)
}
