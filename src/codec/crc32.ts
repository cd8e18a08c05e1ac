// CRC-32 (zlib polynomial) for on-disk data and frames. Node only: it uses zlib's native code, so this file must not be
// reachable from the package's root entry point.
import { crc32 as zlibCrc32 } from 'node:zlib'

/** Returns the CRC-32 of `bytes` as an unsigned 32-bit integer. `seed` is the CRC of the preceding data. */
export function crc32(bytes: Uint8Array | string, seed: number = 0): number {
  // zlib ignores the seed if an empty array has no memory.
  return bytes.length === 0 ? seed : zlibCrc32(bytes, seed)
}

/** The usual lookup table. Starting from an empty register, the CRC of one byte is its entry. */
export const CRC_TABLE: Int32Array = new Int32Array(256).map((_, byte) => ~crc32(Uint8Array.of(byte), 0xffff_ffff))

/** Returns the CRC-32 of the first `length` bytes. For a short header, this is cheaper than a view and a native call. */
export function crc32OfPrefix(bytes: Uint8Array, length: number): number {
  let crc = ~0
  for (let at = 0; at < length; at++) crc = (crc >>> 8) ^ (CRC_TABLE[(crc ^ (bytes[at] as number)) & 0xff] as number)
  return ~crc >>> 0
}
