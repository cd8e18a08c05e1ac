// Checks which responses change a leader's view of a peer. A response from an earlier term, or from before the peer was
// re-added or lost entries, must have no effect. While disks keep their data, such a response happens to be correct, so
// no other check would detect the bug.
import type { CoreEvent, CoreView, LogIndex, NodeId, ReceiveEvent, Term } from '../../core/index.js'
import { withArticle } from '../../base/values.js'

interface PeerProgress {
  readonly session: number
  readonly matchIndex: LogIndex
  readonly contactAt: number | null
  readonly confirmedRound: number
}

/** Checks that one node, while it is leader, ignores stale responses from its peers. */
export class StaleResponseChecker {
  readonly #known = new Map<NodeId, PeerProgress>()

  /** Called after each step of the core. Returns a description of the violation, or null. */
  observe({ role, progress, currentTerm }: CoreView, event: CoreEvent | null): string | null {
    if (role !== 'leader') {
      this.#known.clear()
      return null
    }
    const problem = event?.type === 'receive' ? this.#problemOf(event, progress.get(event.from), currentTerm) : null
    this.#known.clear()
    for (const [id, { session, matchIndex, contactAt, confirmedRound }] of progress) {
      this.#known.set(id, { session, matchIndex, contactAt, confirmedRound })
    }
    return problem
  }

  #problemOf({ from, message }: ReceiveEvent, now: PeerProgress | undefined, currentTerm: Term): string | null {
    const before = this.#known.get(from)
    if (before === undefined || now?.session !== before.session) return null
    if (!('addedAt' in message) || (message.addedAt === before.session && message.term === currentTerm)) return null
    const isSame =
      now.matchIndex === before.matchIndex &&
      now.contactAt === before.contactAt &&
      now.confirmedRound === before.confirmedRound
    if (isSame) return null
    if (message.term !== currentTerm) {
      return `${withArticle(message.type)} of term ${message.term} counted in term ${currentTerm}`
    }
    const sessions = `session ${message.addedAt}, and ${from} is in session ${before.session}`
    return `${withArticle(message.type)} of ${sessions} counted`
  }
}
