// Splits a Socket.IO packet that is too large for one channel message into parts, and reassembles it. A server sends a
// packet's parts consecutively, and a channel keeps each sender's order.
import { msgpackCodec } from '../../codec/msgpack.js'
import { RaftError } from '../../base/errors.js'

/** Maximum size of a Socket.IO packet: half of the bytes that a channel buffers during a burst. */
const MAX_PACKET_BYTES: number = 64 * 1024 * 1024

export type Part = readonly [offset: number, totalBytes: number, bytes: Uint8Array]

/** Encodes a Socket.IO packet. @throws RaftError RAFT_TOO_LARGE */
export function bytesOfPacket(packet: unknown): Uint8Array {
  const bytes = msgpackCodec.encode(packet)
  if (bytes.length <= MAX_PACKET_BYTES) return bytes
  const advice = 'keep large payloads in a file or a store, and send a reference'
  throw new RaftError('RAFT_TOO_LARGE', `it takes ${bytes.length} bytes, and may take ${MAX_PACKET_BYTES}: ${advice}`)
}

export class PacketJoiner {
  /** The partly received packet from each sender, by process id. */
  readonly #open = new Map<string, { readonly whole: Uint8Array; filled: number }>()

  /** Adds a received part. Returns the decoded packet if this part completes it, and otherwise undefined. */
  add(from: string, [offset, totalBytes, bytes]: Part): unknown {
    if (offset === 0 && totalBytes <= MAX_PACKET_BYTES) {
      this.#open.set(from, { whole: new Uint8Array(totalBytes), filled: 0 })
    }
    const open = this.#open.get(from)
    if (open?.filled !== offset || open.whole.length !== totalBytes) return void this.#open.delete(from)
    open.whole.set(bytes, offset)
    open.filled += bytes.length
    if (open.filled < totalBytes) return undefined
    this.#open.delete(from)
    return msgpackCodec.decode(open.whole)
  }

  /** Drops the incomplete packets of the processes that match, because messages were lost or their sender is gone. */
  drop(matches: (from: string) => boolean): void {
    for (const from of this.#open.keys()) if (matches(from)) this.#open.delete(from)
  }
}
