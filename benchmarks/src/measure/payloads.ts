// The contents of commands and values. They are random, and differ from one command to the next, because LevelDB and
// some file systems compress across records. benchmarks/peers/load/payloads.go does the same for the Go programs.
import { randomFillSync } from 'node:crypto'

/** The payloads repeat after this many bytes, far beyond the 64 KiB within which Snappy finds a repetition. */
const CYCLE_BYTES = 1024 * 1024
/** Bounds the memory of very small payloads, which repeat sooner. */
const MAX_PAYLOADS = 16_384

/**
 * Returns a function that returns the next payload, which the caller must not change. All are generated now, so that a
 * call allocates nothing.
 */
export function randomPayloads(sizeBytes: number): () => Uint8Array {
  return cycleOf(sizeBytes, (bytes) => bytes)
}

/** Like `randomPayloads`, for strings of `length` ASCII characters that JSON doesn't escape. */
export function randomTexts(length: number): () => string {
  return cycleOf(length, (bytes) => Buffer.from(bytes).toString('base64url').slice(0, length))
}

function cycleOf<T>(sizeBytes: number, convert: (bytes: Uint8Array) => T): () => T {
  const count = Math.min(Math.max(2, Math.ceil(CYCLE_BYTES / sizeBytes)), MAX_PAYLOADS)
  const pool = randomFillSync(new Uint8Array(count * sizeBytes))
  const payloads = Array.from({ length: count }, (_, at) =>
    convert(pool.subarray(at * sizeBytes, (at + 1) * sizeBytes)),
  )
  let position = 0
  return () => {
    position = (position + 1) % count
    return payloads[position] as T
  }
}
