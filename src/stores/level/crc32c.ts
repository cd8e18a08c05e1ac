// CRC-32C (Castagnoli), the checksum in LevelDB's files, which Node doesn't provide. Uses slicing-by-8, with eight
// tables in one array. That is five times as fast as bytewise processing, which matters because every node startup
// waits for it.

const CASTAGNOLI = 0x82f63b78
const TABLES = makeTables()

/**
 * Returns whether `stored`, a CRC in LevelDB's masked form, matches `bytes` from `from` (inclusive) to `to`
 * (exclusive).
 */
export function hasCrc32c(
  bytes: Uint8Array,
  { from, to, stored }: { from: number; to: number; stored: number },
): boolean {
  return masked(crc32c(bytes, from, to)) === stored >>> 0
}

/** Returns a CRC in the form in which LevelDB stores it. */
export function masked(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0
}

/** Returns the CRC-32C of `bytes` from `from` (inclusive) to `to` (exclusive), as an unsigned 32-bit integer. */
export function crc32c(bytes: Uint8Array, from: number = 0, to: number = bytes.length): number {
  let crc = ~0
  let at = from
  for (const last = to - 7; at < last; at += 8) {
    const low = crc ^ word(bytes, at)
    crc =
      table(7, low) ^
      table(6, low >>> 8) ^
      table(5, low >>> 16) ^
      table(4, low >>> 24) ^
      table(3, bytes[at + 4] as number) ^
      table(2, bytes[at + 5] as number) ^
      table(1, bytes[at + 6] as number) ^
      table(0, bytes[at + 7] as number)
  }
  for (; at < to; at++) crc = (crc >>> 8) ^ table(0, crc ^ (bytes[at] as number))
  return ~crc >>> 0
}

function word(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8)
  return low | ((bytes[at + 2] as number) << 16) | ((bytes[at + 3] as number) << 24)
}

function table(number: number, byte: number): number {
  return TABLES[(number << 8) | (byte & 0xff)] as number
}

/**
 * Builds the slicing tables. The first is the standard CRC table, and each later one is its predecessor advanced by one
 * zero byte.
 */
function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256)
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ CASTAGNOLI : crc >>> 1
    tables[byte] = crc
  }
  for (let at = 256; at < tables.length; at++) {
    const before = tables[at - 256] as number
    tables[at] = (before >>> 8) ^ (tables[before & 0xff] as number)
  }
  return tables
}
