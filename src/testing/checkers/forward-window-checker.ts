// Checks that a node's unanswered forwarded proposals never exceed `limits.inflightBytes`. The exceptions are a single
// oversized batch, and an occasional call that is let through to detect lost messages. A transport with a queue of that
// size would drop the excess, and forwarded proposals are never resent (H93).
import type { CoreEvent, CoreView } from '../../core/index.js'
import { isCutOff } from '../../node/proposals/forwards.js'

export class ForwardWindowChecker {
  readonly #electionTimeoutMs: number
  #unanswered: { readonly number: number; readonly term: number; readonly sizeBytes: number }[] = []
  #forwardNumber = 0
  #forwardedAt = 0

  constructor(electionTimeoutMs: number) {
    this.#electionTimeoutMs = electionTimeoutMs
  }

  /** Called after each step of the core. Returns a description of the violation, or null. */
  observe(state: CoreView, event: CoreEvent | null, limitBytes: number): string | null {
    const { forwardNumber: number, currentTerm: term, now } = state
    if (isCutOff(state)) this.#unanswered = []
    if (event?.type === 'receive' && event.message.type === 'proposeResponse') {
      const answered = event.message.number
      this.#unanswered = this.#unanswered.filter((forward) => forward.number > answered)
    }
    if (event?.type !== 'propose' || number === this.#forwardNumber) return null
    const isProbe = now - this.#forwardedAt > this.#electionTimeoutMs / 2
    this.#forwardNumber = number
    this.#forwardedAt = now
    const sizeBytes = event.commands.reduce((sum, { length }) => sum + length, 0)
    const earlier = this.#unanswered.filter((forward) => forward.term === term)
    this.#unanswered = [...earlier, { number, term, sizeBytes }]
    const totalBytes = earlier.reduce((sum, forward) => sum + forward.sizeBytes, sizeBytes)
    if (totalBytes <= limitBytes || totalBytes === sizeBytes || isProbe) return null
    return `it has forwarded ${totalBytes} unanswered bytes, and limits.inflightBytes is ${limitBytes} (H93)`
  }
}
