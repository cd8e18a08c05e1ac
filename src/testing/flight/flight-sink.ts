// The destination of a recording's frames: an in-memory ring buffer, or two files. Both drop their oldest segments when
// full.

export interface FlightSink {
  /** Whether the current segment is large enough that a new one should start soon. */
  readonly isFull: boolean
  /** Whether a new segment may start. False while too much data is waiting to be written. */
  readonly isReady: boolean
  /** Starts a segment. Returns false if its first frame is too large to ever fit. */
  begin(head: Uint8Array<ArrayBuffer>): boolean
  /**
   * Appends to the segment. Returns false if it is out of space; this frame and all later ones are then lost until the
   * next segment.
   */
  append(frame: Uint8Array<ArrayBuffer>): boolean
  /** Called when the node stops. `begin` may be called again if the node restarts. */
  close(): void
  /** Returns the whole recording, oldest part first. */
  read(): readonly Uint8Array[]
}

/** Maximum fraction of the capacity (of the ring buffer, or of one file) that a segment's first frame may occupy. */
export const HEAD_SHARE = 0.5
