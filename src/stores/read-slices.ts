// How much of a log read a store fetches and decodes in one turn of the event loop. Each slice waits for a turn, during
// which a busy leader appends more. With small slices, a read for a lagging follower would be slower than the writes;
// without slices, a large read would block the event loop.

const MIN_SLICE_BYTES = 256 * 1024
const MAX_SLICE_BYTES = 4 * 1024 * 1024
/** Allows for the headers and checksums that are stored with the payload. */
const FRAMING_FACTOR = 1.25

/** Returns the size of the slices for a read of up to `maxBytes` of payload. */
export function sliceBytesOf(maxBytes: number): number {
  return Math.min(Math.max(MIN_SLICE_BYTES, Math.ceil(maxBytes * FRAMING_FACTOR)), MAX_SLICE_BYTES)
}
