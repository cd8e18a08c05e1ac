// Fits the fields that every chunk of a snapshot repeats to what the receiver supports.
import { encodedSize, messageOverheadBytes } from '../../codec/message-codec.js'
import { EXTENSIONS_SINCE } from '../../codec/message-layout.js'
import { TERM_START_BYTES } from '../../codec/snapshot-field.js'
import type { InstallSnapshot } from '../../core/messages.js'

/** Everything in an InstallSnapshot except its chunk. */
export type SnapshotHead = Omit<InstallSnapshot, 'offset' | 'chunk' | 'chunkCrc'>

interface Receiver {
  /** The newest protocol version that it supports. */
  readonly protocol: number
  /** The largest message that can be sent to it, in bytes. */
  readonly messageBytes: number
}

interface FittedHead {
  readonly head: SnapshotHead
  /** Bytes of the head beyond the standard message overhead, without the term history. */
  readonly extraBytes: number
  /** Bytes that the largest message has left for a chunk. */
  readonly spareBytes: number
}

/** Omits the term history for an older release, and drops its oldest terms if it would take half of a message. */
export function snapshotHead(whole: SnapshotHead, { protocol, messageBytes }: Receiver): FittedHead {
  const { termHistory = [], ...meta } = whole.meta
  const plain = { ...whole, meta }
  const plainBytes = sizeOf(plain)
  const count = protocol < EXTENSIONS_SINCE ? 0 : Math.floor((messageBytes - plainBytes) / 2 / TERM_START_BYTES)
  const kept = count > 0 ? termHistory.slice(-count) : []
  const head = kept.length > 0 ? { ...whole, meta: { ...meta, termHistory: kept } } : plain
  return {
    head,
    extraBytes: Math.max(0, plainBytes - messageOverheadBytes),
    spareBytes: messageBytes - sizeOf(head),
  }
}

function sizeOf(head: SnapshotHead): number {
  return encodedSize({ ...head, offset: 0, chunk: new Uint8Array(0), chunkCrc: 0 })
}
