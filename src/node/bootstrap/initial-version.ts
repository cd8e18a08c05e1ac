// Finds the state machine version that a new cluster starts with: the newest that all initial members support. The
// bootstrapping node asks them before it writes the first entry, so that no command precedes the version.
import type { Message, StateVersionRequest } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import type { Identity } from '../identity/identity.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** A node with an empty store is in term 0, and answers a request of that term. */
const REQUEST: StateVersionRequest = { type: 'stateVersionRequest', term: 0, addedAt: 0 }
/** The protocol version that introduced the request. An older member supports only the first state machine version. */
const REQUESTS_SINCE = 2
/**
 * Number of election timeouts after which a connected member that doesn't answer counts as supporting only the first
 * version. The leader raises the version later if that was too low.
 */
const SILENT_TIMEOUTS = 10
const FIRST_VERSION = 1

export class InitialVersion {
  readonly #runtime: NodeRuntime
  readonly #identity: Pick<Identity, 'heardOf'>
  /** For each peer that was asked over its current connection: when, and its answer, if any. */
  readonly #asked = new Map<NodeId, { readonly at: number; version: number | null }>()

  constructor(runtime: NodeRuntime, identity: Pick<Identity, 'heardOf'>) {
    this.#runtime = runtime
    this.#identity = identity
  }

  /** Returns the newest version that this node and `peers` support; or null, after asking those that haven't answered. */
  agreeWith(peers: readonly NodeId[]): number | null {
    const { options, settings } = this.#runtime
    const own = options.stateMachine.versionUpTo(settings.maxVersion)
    if (own === FIRST_VERSION) return own
    const versions = peers.map((peer) => this.#versionOf(peer))
    return versions.every((version) => version !== null) ? Math.min(own, ...versions) : null
  }

  /** Records a peer's answer. Returns whether the message was one. */
  onMessage(from: NodeId, message: Message): boolean {
    const asked = this.#asked.get(from)
    if (asked === undefined || message.type !== 'stateVersionResponse' || message.term !== 0) return false
    asked.version = Math.max(FIRST_VERSION, message.version)
    return true
  }

  /** Discards a peer's answer when its connection changes, because it may have restarted with another program. */
  discard(peer: NodeId): void {
    this.#asked.delete(peer)
  }

  #versionOf(peer: NodeId): number | null {
    const { clock, settings } = this.#runtime
    if ((this.#identity.heardOf(peer)?.maxVersion ?? 0) < REQUESTS_SINCE) return FIRST_VERSION
    const asked = this.#asked.get(peer) ?? { at: clock.now(), version: null }
    this.#asked.set(peer, asked)
    if (asked.version !== null) return asked.version
    if (clock.now() - asked.at >= SILENT_TIMEOUTS * settings.electionTimeoutMs) return FIRST_VERSION
    // This may run inside a callback of the transport, which must not be called from there (H99).
    clock.schedule(clock.now(), () => this.#runtime.send(peer, REQUEST))
    return null
  }
}
