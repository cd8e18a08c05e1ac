// CRC-32 (zlib polynomial) for modules that also run in a browser. It detects a snapshot chunk that was corrupted in
// transit as soon as it arrives, on any transport. Uses zlib where available, which is seven times as fast. The
// JavaScript fallback uses four lookup tables, because a single table is three times as slow.

/** Returns the CRC-32 of `bytes` as an unsigned 32-bit integer. */
export const portableCrc32: (bytes: Uint8Array) => number = nativeCrc32() ?? plainCrc32

/** Returns zlib's CRC-32, or null if unavailable. Avoids an import, which would break browser bundlers. */
function nativeCrc32(): ((bytes: Uint8Array) => number) | null {
  const zlib = globalThis.process?.getBuiltinModule?.('node:zlib')
  return typeof zlib?.crc32 === 'function' ? (bytes) => zlib.crc32(bytes) : null
}

const POLYNOMIAL = 0xedb8_8320
const TABLES: readonly Uint32Array[] = makeTables()

/** Computes the same CRC-32 in plain JavaScript. */
export function plainCrc32(bytes: Uint8Array): number {
  const [table0, table1, table2, table3] = TABLES as [Uint32Array, Uint32Array, Uint32Array, Uint32Array]
  const length = bytes.byteLength
  const whole = length - (length % 4)
  let crc = 0xffff_ffff
  let at = 0
  for (; at < whole; at += 4) {
    crc ^=
      (bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24)
    crc =
      (table3[crc & 0xff] as number) ^
      (table2[(crc >>> 8) & 0xff] as number) ^
      (table1[(crc >>> 16) & 0xff] as number) ^
      (table0[crc >>> 24] as number)
  }
  for (; at < length; at++) crc = (crc >>> 8) ^ (table0[(crc ^ (bytes[at] as number)) & 0xff] as number)
  return ~crc >>> 0
}

/** Builds the slicing-by-4 tables: the standard CRC table, then that table applied one, two and three more times. */
function makeTables(): readonly Uint32Array[] {
  const first = new Uint32Array(256).map((_, byte) => {
    let value = byte
    for (let bit = 0; bit < 8; bit++) value = value & 1 ? (value >>> 1) ^ POLYNOMIAL : value >>> 1
    return value
  })
  const next = (table: Uint32Array) => table.map((value) => (value >>> 8) ^ (first[value & 0xff] as number))
  const second = next(first)
  const third = next(second)
  return [first, second, third, next(third)]
}
