// Where the frames of a recording go: a ring in memory, or two files. Each drops its oldest segments when it is full.

export interface FlightSink {
  /** The current segment is large enough, and another one should begin soon. */
  readonly isFull: boolean
  /** A segment may begin. False while too much data is waiting to be written. */
  readonly isReady: boolean
  /** Begins a segment. Returns false if its first frame is too large, now and later. */
  begin(head: Uint8Array<ArrayBuffer>): boolean
  /** Continues the segment. Returns false if there is no room: this frame and all later ones are lost until the next segment. */
  append(frame: Uint8Array<ArrayBuffer>): boolean
  /** The node has stopped. `begin` may follow for its next life. */
  close(): void
  /** The whole recording, oldest part first. */
  read(): readonly Uint8Array[]
}

/** Largest share of a segment that its first frame may take. */
export const HEAD_SHARE = 0.5
