// Checks the answers of one incarnation to forwarded proposals. A refusal promises that the commands were not appended, so it may never
// follow an acceptance (H115). Clients notice that only if the acceptance was lost as well, which is rare.
import type { Message, NodeId } from '../../core/index.js'

export class ForwardWatch {
  readonly #accepted = new Set<string>()

  /** Called before each message leaves. Returns a description of the violation, or null. */
  onSend(to: NodeId, message: Message): string | null {
    if (message.type !== 'proposeResponse') return null
    const key = `${to} ${message.boot} ${message.number}`
    if (message.refusal === null) this.#accepted.add(key)
    else if (this.#accepted.has(key))
      return `it refused forward ${message.number} of ${to}, which it had accepted (H115)`
    return null
  }
}
