// Machines whose port passes small packets only, in both directions, as with a wrong MTU (H132).
import { encodedSize } from '../../codec/message-codec.js'
import type { Message } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'

/** For each such machine, the most bytes that pass at once. */
export class NarrowPorts extends Map<NodeId, number> {
  /** Whether a message, or so many bytes of a connection, can't get from one to the other. */
  blocks(from: NodeId, to: NodeId, sent: Message | number): boolean {
    if (!this.has(from) && !this.has(to)) return false
    const sizeBytes = typeof sent === 'number' ? sent : encodedSize(sent)
    return [from, to].some((id) => sizeBytes > (this.get(id) ?? Number.POSITIVE_INFINITY))
  }
}
