// Checks how a leader treats membership change requests that other nodes forward. It must act on each once per term,
// however many copies arrive: a `remove` that acts twice may remove a member that was added again since.
import type { CoreEvent, CoreView } from '../../core/index.js'

/**
 * Checks that one node, between a start and a crash, acts on each forwarded membership change at most once per term.
 */
export class ChangeRequestChecker {
  readonly #acted = new Set<string>()
  #before: CoreView['change'] = null

  /** Called after each step of the core. Returns a description of the violation, or null. */
  observe({ change, currentTerm }: CoreView, event: CoreEvent | null): string | null {
    const isNew = change !== null && change !== this.#before && this.#before === null
    this.#before = change
    if (!isNew || change.origin === null || event?.type !== 'receive' || event.message.type !== 'membershipRequest') {
      return null
    }
    const { boot, number } = event.message
    const key = `${currentTerm} ${change.origin} ${boot} ${number}`
    if (this.#acted.has(key)) return `it acts a second time on change ${number} that ${change.origin} asked for` // H37
    this.#acted.add(key)
    return null
  }
}
