// Computes a key's hash slot as Redis Cluster does (CRC-16/XMODEM of the key or of its {tag}), for MOVED replies and
// CLUSTER.

export const SLOTS = 16_384

/** CRC lookup table, indexed by byte. */
const CRC_TABLE = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8
  for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1
  return crc
})

/**
 * Returns the key's hash slot, 0 to 16383.
 * @param key - one character per byte
 */
export function hashSlot(key: string): number {
  const open = key.indexOf('{')
  const close = open < 0 ? -1 : key.indexOf('}', open + 1)
  const hashed = close > open + 1 ? key.slice(open + 1, close) : key
  let crc = 0
  for (let i = 0; i < hashed.length; i++) {
    crc = ((crc << 8) & 0xffff) ^ (CRC_TABLE[(crc >> 8) ^ hashed.charCodeAt(i)] ?? 0)
  }
  return crc % SLOTS
}
