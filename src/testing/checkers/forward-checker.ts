// Checks a node's responses to proposals that other nodes forward to it. A rejection guarantees that the commands were
// not appended, so the node must never reject a duplicate of a proposal that it accepted (H115). Clients would notice
// this bug only in the rare case that the acceptance was lost.
import type { Message, NodeId } from '../../core/index.js'

export class ForwardChecker {
  readonly #accepted = new Set<string>()

  /** Called before each message is sent. Returns a description of the violation, or null. */
  onSend(to: NodeId, message: Message): string | null {
    if (message.type !== 'proposeResponse') return null
    const key = `${to} ${message.boot} ${message.number}`
    if (message.refusal === null) {
      this.#accepted.add(key)
    } else if (this.#accepted.has(key)) {
      return `it refused forward ${message.number} of ${to}, which it had accepted` // H115
    }
    return null
  }
}
