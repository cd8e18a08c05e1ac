// Reads and writes big-endian numbers in a byte array. For short messages and headers, creating a DataView would cost
// more than processing all of their fields.

const HALF = 0x1_0000_0000
const MAX_HIGH_HALF = 0x1f_ffff
const FLOAT = new DataView(new ArrayBuffer(8))

/** Writes an integer from 0 to 2^32 - 1 as four bytes. */
export function putUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24
  bytes[at + 1] = value >>> 16
  bytes[at + 2] = value >>> 8
  bytes[at + 3] = value
}

/** Reads a four-byte unsigned integer. The caller must check the bounds. */
export function uint32At(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16)
  return (high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number)) >>> 0
}

/** Writes an integer from 0 to 2^53 - 1 as eight bytes. */
export function putInteger(bytes: Uint8Array, at: number, value: number): void {
  // Fast path: nearly all values fit in 32 bits.
  const high = value < HALF ? 0 : Math.floor(value / HALF)
  putUint32(bytes, at, high)
  putUint32(bytes, at + 4, high === 0 ? value : value - high * HALF)
}

/** Reads an eight-byte integer, or returns -1 if it exceeds 2^53 - 1. The caller must check the bounds. */
export function integerAt(bytes: Uint8Array, at: number): number {
  const high = uint32At(bytes, at)
  const low = uint32At(bytes, at + 4)
  if (high === 0) return low
  return high > MAX_HIGH_HALF ? -1 : high * HALF + low
}

/** Writes a double as eight bytes. */
export function putFloat64(bytes: Uint8Array, at: number, value: number): void {
  FLOAT.setFloat64(0, value)
  putUint32(bytes, at, FLOAT.getUint32(0))
  putUint32(bytes, at + 4, FLOAT.getUint32(4))
}

/** Reads an eight-byte double. The caller must check the bounds. */
export function float64At(bytes: Uint8Array, at: number): number {
  FLOAT.setUint32(0, uint32At(bytes, at))
  FLOAT.setUint32(4, uint32At(bytes, at + 4))
  return FLOAT.getFloat64(0)
}

/** Returns whether `value` is a non-negative safe integer, as `putInteger` requires. */
export function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0
}
