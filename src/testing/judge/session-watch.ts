// Checks which answers change a leader's view of a peer. An answer from before the peer was removed and added again, or lost entries,
// must change nothing. As long as disks keep their content, such an answer is true by chance, so no other check would notice.
import type { CoreEvent, CoreView, LogIndex, NodeId } from '../../core/index.js'
import { withArticle } from '../../values.js'

interface Known {
  readonly session: number
  readonly matchIndex: LogIndex
  readonly contactAt: number | null
  readonly confirmedRound: number
}

/** Watches one incarnation. */
export class SessionWatch {
  readonly #known = new Map<NodeId, Known>()

  /** Called after each step of the core. Returns what it did wrong, in words, or null. */
  observe({ role, progress }: CoreView, event: CoreEvent | null): string | null {
    if (role !== 'leader') {
      this.#known.clear()
      return null
    }
    const problem =
      event?.type === 'receive' ? this.#problemOf(event.from, event.message, progress.get(event.from)) : null
    this.#known.clear()
    for (const [id, { session, matchIndex, contactAt, confirmedRound }] of progress)
      this.#known.set(id, { session, matchIndex, contactAt, confirmedRound })
    return problem
  }

  #problemOf(from: NodeId, message: { readonly type: string }, now: Known | undefined): string | null {
    const before = this.#known.get(from)
    if (before === undefined || now?.session !== before.session) return null
    if (!('addedAt' in message) || message.addedAt === before.session) return null
    const isSame =
      now.matchIndex === before.matchIndex &&
      now.contactAt === before.contactAt &&
      now.confirmedRound === before.confirmedRound
    if (isSame) return null
    const sessions = `session ${String(message.addedAt)}, and ${from} is in session ${before.session}`
    return `${withArticle(message.type)} of ${sessions} counted`
  }
}
