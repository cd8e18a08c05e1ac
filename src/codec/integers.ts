// Numbers in a byte array, big-endian, for short messages and headers: a DataView would cost more than all of their fields.

const HALF = 0x1_0000_0000
const MAX_HIGH_HALF = 0x1f_ffff
const FLOAT = new DataView(new ArrayBuffer(8))

/** 0 to 2^32 - 1: four bytes. */
export function putUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24
  bytes[at + 1] = value >>> 16
  bytes[at + 2] = value >>> 8
  bytes[at + 3] = value
}

/** The caller has made sure that there are four bytes. */
export function uint32At(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16)
  return (high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number)) >>> 0
}

/** 0 to 2^53 - 1: eight bytes. */
export function putInteger(bytes: Uint8Array, at: number, value: number): void {
  // Nearly all values are small.
  const high = value < HALF ? 0 : Math.floor(value / HALF)
  putUint32(bytes, at, high)
  putUint32(bytes, at + 4, high === 0 ? value : value - high * HALF)
}

/** The caller has made sure that there are eight bytes. -1 above 2^53 - 1. */
export function integerAt(bytes: Uint8Array, at: number): number {
  const high = uint32At(bytes, at)
  const low = uint32At(bytes, at + 4)
  if (high === 0) return low
  return high > MAX_HIGH_HALF ? -1 : high * HALF + low
}

/** Eight bytes. */
export function putFloat64(bytes: Uint8Array, at: number, value: number): void {
  FLOAT.setFloat64(0, value)
  putUint32(bytes, at, FLOAT.getUint32(0))
  putUint32(bytes, at + 4, FLOAT.getUint32(4))
}

/** The caller has made sure that there are eight bytes. */
export function float64At(bytes: Uint8Array, at: number): number {
  FLOAT.setUint32(0, uint32At(bytes, at))
  FLOAT.setUint32(4, uint32At(bytes, at + 4))
  return FLOAT.getFloat64(0)
}

/** Whether `putInteger` can write it. */
export function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0
}
