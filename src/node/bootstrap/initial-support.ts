// Finds what the programs of a new cluster's members support: their newest common state machine version and, if they
// differ, their parts and commands. The bootstrapping node asks before it writes the first entry, so that no command
// precedes that knowledge.
import { withMemberTag } from '../../core/member-tags.js'
import type { Message, StateVersionRequest, SupportReport } from '../../core/messages.js'
import type { Configuration, Member, NodeId } from '../../core/types.js'
import type { Identity } from '../identity/identity.js'
import { LIST_TAGS, type Lists, LISTS } from '../options/member-tags.js'
import { coreSettings } from '../options/settings.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** A node with an empty store is in term 0, and answers a request of that term. */
const REQUEST: StateVersionRequest = { type: 'stateVersionRequest', term: 0, addedAt: 0 }
/** The protocol version that introduced the request. An older member supports only the first state machine version. */
const REQUESTS_SINCE = 2
/** The protocol version from which a member also answers with a `supportReport`. */
const REPORTS_SINCE = 8
/**
 * Number of election timeouts after which a connected member that doesn't answer counts as supporting only the first
 * version. The leader raises the version later if that was too low.
 */
const SILENT_TIMEOUTS = 10

/** The lists are missing if the member's release can't report them. */
type Support = Pick<SupportReport, 'version'> & Partial<Lists>

const LEAST: Support = { version: 1 }

/** The content of a cluster's first configuration. */
export interface Agreement {
  readonly members: readonly Member[]
  readonly stateVersion: number
}

export class InitialSupport {
  readonly #runtime: NodeRuntime
  readonly #identity: Pick<Identity, 'heardOf'>
  /** For each peer that was asked over its current connection: when, and its answer, if any. */
  readonly #asked = new Map<NodeId, { readonly at: number; support: Support | null }>()

  constructor(runtime: NodeRuntime, identity: Pick<Identity, 'heardOf'>) {
    this.#runtime = runtime
    this.#identity = identity
  }

  /** Returns what the initial members agree on; or null, after asking those that haven't answered. */
  agreeWith(members: readonly Member[]): Agreement | null {
    const { id: ownId, stateMachine } = this.#runtime.options
    const own = this.#own
    const hasLists =
      own.withoutCommands !== '' || own.parts !== '' || stateMachine.disks?.ownCommands.names(true).length
    if (own.version === LEAST.version && !hasLists) return { members, stateVersion: own.version }
    const supports = members.map(({ id }) => (id === ownId ? own : this.#supportOf(id)))
    if (!supports.every((support) => support !== null)) return null
    const stateVersion = Math.max(LEAST.version, Math.min(...supports.map(({ version }) => version)))
    return { members: this.#tagged(members, supports), stateVersion }
  }

  /** Answers the bootstrapping node, or records a peer's answer. Returns whether the message was an answer. */
  onMessage(from: NodeId, message: Message): boolean {
    if (message.term !== 0) return false
    if (message.type === REQUEST.type && this.#runtime.state.currentTerm === 0) this.#send(from, this.#own)
    const asked = this.#asked.get(from)
    const expected = this.#protocolOf(from) >= REPORTS_SINCE ? 'supportReport' : 'stateVersionResponse'
    if (asked === undefined || message.type !== expected) return false
    asked.support = message
    return true
  }

  /** Discards a peer's answer when its connection changes, because it may have restarted with another program. */
  discard(peer: NodeId): void {
    this.#asked.delete(peer)
  }

  get #own(): SupportReport {
    const { options, settings } = this.#runtime
    const { wantedVersion, lists } = options.stateMachine
    return { type: 'supportReport', term: 0, version: Math.min(wantedVersion, settings.maxVersion), ...lists }
  }

  /** Adds each kind of list in which the members differ. The leader later warns of a list that doesn't fit. */
  #tagged(members: readonly Member[], supports: readonly Support[]): readonly Member[] {
    const { options, settings } = this.#runtime
    const { entryBytes } = coreSettings(settings.values, options.stateMachine.wantedVersion)
    let configuration: Configuration = { members, votersOutgoing: [] }
    for (const list of LISTS) {
      const [key, values] = [LIST_TAGS[list], supports.map((support) => support[list])]
      if (new Set(values.filter((value) => value !== undefined)).size < 2) continue
      for (const [at, { id }] of members.entries())
        configuration = withMemberTag(configuration, { id, key, value: values[at] ?? '' }, entryBytes) ?? configuration
    }
    return configuration.members
  }

  #supportOf(peer: NodeId): Support | null {
    const { clock, settings } = this.#runtime
    if (this.#protocolOf(peer) < REQUESTS_SINCE) return LEAST
    const asked = this.#asked.get(peer) ?? { at: clock.now(), support: null }
    this.#asked.set(peer, asked)
    if (asked.support !== null) return asked.support
    if (clock.now() - asked.at >= SILENT_TIMEOUTS * settings.electionTimeoutMs) return LEAST
    this.#send(peer, REQUEST)
    return null
  }

  #protocolOf(peer: NodeId): number {
    return this.#identity.heardOf(peer)?.maxVersion ?? 0
  }

  /** Defers the sending, because this may run inside a callback of the transport, which must not be reentered (H99). */
  #send(peer: NodeId, message: StateVersionRequest | SupportReport): void {
    const { clock } = this.#runtime
    clock.schedule(clock.now(), () => this.#runtime.send(peer, message))
  }
}
