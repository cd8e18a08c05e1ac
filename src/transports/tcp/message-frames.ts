// Encodes outgoing messages as frames. Large entries are not copied, and a leader's followers share one frame, so each
// payload is checksummed once.
import { reusableBuffer } from '../../base/buffers.js'
import { scatterAppend } from '../../codec/scatter-append.js'
import { encodeMessageWithPrefix } from '../../codec/message-codec.js'
import type { AppendEntries, Message } from '../../core/messages.js'
import { textOf } from '../../base/errors.js'
import type { CounterSet } from './counters.js'
import { FRAME_HEADER_BYTES, sealFrame } from './frame.js'
import { SENT_ONCE_RESERVE_BYTES } from './limits.js'

/** Maximum number of cached frames: twice the default window of full messages to one follower. */
const MAX_CACHED_FRAMES = 16
const NO_PIECES: readonly Uint8Array[] = []

/** An encoded message. */
export interface Frame {
  /** The frame, or its first piece. */
  readonly bytes: Uint8Array
  readonly rest: readonly Uint8Array[]
  readonly sizeBytes: number
  /** The number of bytes by which the send queue may exceed its limit to accept this frame. */
  readonly reserveBytes: number
  /** Whether `bytes` is sent only once, and is worth freeing as soon as it is written. */
  readonly isDisposable: boolean
}

export class MessageFrames {
  readonly #maxPayloadBytes: number
  readonly #counters: Pick<CounterSet, 'record'>
  /** The latest AppendEntries. One is not enough: a follower gets all of a turn's messages before the next gets any. */
  #cached: { readonly message: AppendEntries; readonly frame: Frame }[] = []

  constructor(maxPayloadBytes: number, counters: Pick<CounterSet, 'record'>) {
    this.#maxPayloadBytes = maxPayloadBytes
    this.#counters = counters
  }

  /** Returns the frame for a message; null if it can't be sent, which is counted and logged. */
  of(message: Message): Frame | null {
    if (message.type !== 'appendEntries') return this.#encode(message)
    for (const cached of this.#cached) if (isSame(cached.message, message)) return cached.frame
    const frame = this.#encode(message)
    if (frame === null) return null
    // Once the commit index has moved, no later message equals a cached one.
    const isCurrent = this.#cached[0]?.message.leaderCommit === message.leaderCommit
    if (isCurrent && this.#cached.length < MAX_CACHED_FRAMES) this.#cached.push({ message, frame })
    else this.#cached = [{ message, frame }]
    return frame
  }

  /** Releases the cached frames and their entries. */
  clear(): void {
    this.#cached = []
  }

  #encode(message: Message): Frame | null {
    const isDisposable = message.type === 'installSnapshot'
    const rest = message.type === 'appendEntries' ? scatterAppend(message, FRAME_HEADER_BYTES, allocate) : null
    let bytes = rest?.shift()
    try {
      bytes ??= encodeMessageWithPrefix(message, FRAME_HEADER_BYTES, isDisposable ? reusableBuffer : allocate)
    } catch (error) {
      this.#counters.record('unsendableMessages', textOf(error))
      return null
    }
    let sizeBytes = bytes.length
    if (rest !== null) for (const piece of rest) sizeBytes += piece.length
    if (sizeBytes - FRAME_HEADER_BYTES > this.#maxPayloadBytes) {
      const sizes = `has ${sizeBytes - FRAME_HEADER_BYTES} bytes, more than the ${this.#maxPayloadBytes} that fit a frame`
      this.#counters.record('unsendableMessages', `a message of type ${message.type} ${sizes}: raise maxFrameBytes`)
      return null
    }
    sealFrame('message', bytes, rest ?? NO_PIECES)
    const reserveBytes = isSentOnce(message) ? SENT_ONCE_RESERVE_BYTES : 0
    return { bytes, rest: rest ?? NO_PIECES, sizeBytes, reserveBytes, isDisposable }
  }
}

/** Allocates a frame buffer. Small frames share a slab, and none is zero-filled. */
function allocate(size: number): Uint8Array<ArrayBuffer> {
  return Buffer.allocUnsafe(size)
}

/** Returns whether two messages encode identically. Entries are immutable, so comparing them by identity is enough. */
function isSame(some: AppendEntries, other: AppendEntries): boolean {
  const { entries } = other
  if (some.entries.length !== entries.length || some.prevLogIndex !== other.prevLogIndex) return false
  if (some.term !== other.term || some.addedAt !== other.addedAt) return false
  if (some.prevLogTerm !== other.prevLogTerm || some.leaderCommit !== other.leaderCommit) return false
  if (some.prevTermTimestamp !== other.prevTermTimestamp) return false
  for (let place = 0; place < entries.length; place += 1) if (some.entries[place] !== entries[place]) return false
  return true
}

/** Returns whether Raft never retransmits this message, so that dropping it loses it permanently. */
function isSentOnce(message: Message): boolean {
  switch (message.type) {
    case 'proposeRequest':
    case 'proposeResponse':
    case 'channelBatch':
    case 'timeoutNow':
      return true
    case 'membershipRequest':
      return message.change === null
    default:
      return false
  }
}
