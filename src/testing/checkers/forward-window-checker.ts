// Checks that a node's unanswered forwarded proposals never exceed `limits.inflightBytes`. The exceptions are a single
// oversized batch, and the no-op that detects lost messages. A transport with a queue of that size would drop the
// excess, and forwarded proposals are never resent (H93).
import type { CoreEvent, CoreView } from '../../core/index.js'
import { isCutOff } from '../../node/proposals/forwards.js'
import { PROBE } from '../../node/replicated/session-entry.js'

export class ForwardWindowChecker {
  #unanswered: { readonly number: number; readonly term: number; readonly sizeBytes: number }[] = []
  #forwardNumber = 0

  /** Called after each step of the core. Returns a description of the violation, or null. */
  observe(state: CoreView, event: CoreEvent | null, limitBytes: number): string | null {
    const { forwardNumber: number, currentTerm: term } = state
    if (isCutOff(state)) this.#unanswered = []
    if (event?.type === 'receive' && event.message.type === 'proposeResponse') {
      const answered = event.message.number
      this.#unanswered = this.#unanswered.filter((forward) => forward.number > answered)
    }
    if (event?.type !== 'propose' || number === this.#forwardNumber) return null
    this.#forwardNumber = number
    if (event.commands[0] === PROBE) return null
    const sizeBytes = event.commands.reduce((sum, { length }) => sum + length, 0)
    const earlier = this.#unanswered.filter((forward) => forward.term === term)
    this.#unanswered = [...earlier, { number, term, sizeBytes }]
    const totalBytes = earlier.reduce((sum, forward) => sum + forward.sizeBytes, sizeBytes)
    if (totalBytes <= limitBytes || totalBytes === sizeBytes) return null
    return `it has forwarded ${totalBytes} unanswered bytes, and limits.inflightBytes is ${limitBytes}` // H93
  }
}
