// Lets a state on disk move to a format that the previous release can't read, once every member consents. The state
// machine's version can't express that, because its numbers belong to the application. A member consents only when some
// member asks, so that a cluster that never needs the format can roll back, and never while it has a `maxVersion`.
import type { NodeId } from '../../core/types.js'

/** Whether a state needs the new format now, can do without it, or already has it. */
export type FormatNeed = 'needed' | 'unneeded' | 'active'

export interface FormatConsent {
  /** The `RaftNode` that has opened the state. */
  readonly node: object
  /** Returns the members that haven't consented, which may include this one; null unless the node runs. */
  readonly heldBackBy: () => readonly NodeId[] | null
}

/**
 * Follows a state's name in a member's list of states without commands, which the leaders of every release record, and
 * which a member that is rolled back corrects. No state's name has a colon. It is stored, and must not change.
 */
const SUFFIX = ':3'

export class FormatConsents {
  /** Set when the node is constructed. */
  node: object | null = null
  /** Returns the members that don't list a consent. Set once the node runs. */
  membersWithout: (consent: string) => readonly NodeId[] | null = () => null
  readonly #needs = new Map<string, () => FormatNeed>()

  /** Registers a state that knows the new format. */
  declare(name: string, need: () => FormatNeed): FormatConsent | undefined {
    this.#needs.set(name + SUFFIX, need)
    return this.node === null ? undefined : { node: this.node, heldBackBy: () => this.membersWithout(name + SUFFIX) }
  }

  /**
   * Returns the consents that this member would list.
   * @param isAsked - whether another member lists a consent
   */
  list(isAsked: (consent: string) => boolean): readonly string[] {
    return [...this.#needs].flatMap(([consent, needOf]) => {
      const need = needOf()
      return need === 'needed' || (need === 'unneeded' && isAsked(consent)) ? consent : []
    })
  }
}
