// Simulates machines that can send and receive only small packets, as with an MTU mismatch (H132).
import { encodedSize } from '../../codec/message-codec.js'
import type { Message } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'

/** Maps each affected machine to its maximum packet size, in bytes. */
export class MtuLimits extends Map<NodeId, number> {
  /** Returns whether a message, or a socket write of that many bytes, is too large to pass between the two nodes. */
  blocks(from: NodeId, to: NodeId, sent: Message | number): boolean {
    if (!this.has(from) && !this.has(to)) return false
    const sizeBytes = typeof sent === 'number' ? sent : encodedSize(sent)
    return [from, to].some((id) => sizeBytes > (this.get(id) ?? Number.POSITIVE_INFINITY))
  }
}
