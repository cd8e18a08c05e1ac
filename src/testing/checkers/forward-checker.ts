// Checks one incarnation's responses to forwarded proposals. A rejection guarantees that the commands were not
// appended, so it must never follow an acceptance (H115). Clients would notice only in the rare case that the
// acceptance was lost.
import type { Message, NodeId } from '../../core/index.js'

export class ForwardChecker {
  readonly #accepted = new Set<string>()

  /** Called before each message is sent. Returns a description of the violation, or null. */
  onSend(to: NodeId, message: Message): string | null {
    if (message.type !== 'proposeResponse') return null
    const key = `${to} ${message.boot} ${message.number}`
    if (message.refusal === null) this.#accepted.add(key)
    else if (this.#accepted.has(key))
      return `it refused forward ${message.number} of ${to}, which it had accepted (H115)`
    return null
  }
}
