// Tracks whether this node could serve a linearizable read without catching up: it is a member, knows a leader, and has
// applied everything that was committed when it first heard from that leader. An internal probe read verifies this once
// per leader and term, and again after the node has lost its leader or fallen far behind.
import { findMember } from '../../core/configuration.js'
import type { Configuration, NodeId, Term } from '../../core/types.js'
import type { ReadCall } from './read-call.js'
import type { Reads } from './reads.js'
import type { CallsRuntime } from '../runtime/runtime.js'

/** A leader and its term. */
interface Leadership {
  readonly term: Term
  readonly leaderId: NodeId
}

/** A follower is far behind if its log lacks entries that were committed this many election timeouts ago. */
export const FAR_BEHIND_TIMEOUTS = 10

const PROBE_OPTIONS = {
  consistency: 'linearizable',
  minIndex: 0,
  maxStalenessMs: Number.POSITIVE_INFINITY,
  timeoutMs: Number.POSITIVE_INFINITY,
  signal: undefined,
  isOfNode: true,
} as const

export class Readiness {
  /** Whether this node has applied all that was committed at some time since its start, even if it is behind again. */
  wasReady = false
  readonly #runtime: CallsRuntime
  readonly #reads: Reads
  /** The last configuration checked, and whether this node is a member of it. */
  #configuration: Configuration | null = null
  #isMember = false
  /** The leader and term for which the last probe read was started. */
  #probed: Leadership | null = null
  #probe: ReadCall | undefined
  /** Never cancelled, because early proposals wait for it, also on a node that stays far behind. */
  #firstProbe: ReadCall | undefined
  /** The leader and term for which a probe read last succeeded, proving that this node had caught up. */
  #proven: Leadership | null = null

  constructor(runtime: CallsRuntime, reads: Reads) {
    this.#runtime = runtime
    this.#reads = reads
  }

  get isReady(): boolean {
    return this.#proven !== null && this.#isCurrent(this.#proven)
  }

  /** Starts a new probe if the leader or term has changed, or if this node is no longer far behind. */
  probeLeader(): void {
    // This runs on every turn, so it must be cheap when nothing has changed.
    if (this.#isCurrent(this.#probed)) return
    const leadership = this.#leadership()
    if (this.#probe !== this.#firstProbe) this.#probe?.reject(undefined)
    this.#probe = undefined
    this.#probed = leadership
    this.#proven = null
    if (leadership === null) return
    try {
      this.#probe = this.#reads.read(() => {
        if (this.#probed === leadership) this.#proven = leadership
        this.wasReady = true
      }, PROBE_OPTIONS)
      this.#firstProbe ??= this.#probe
      this.#probe.promise.catch(() => undefined)
    } catch {
      // Too many reads are pending. Retry on the next turn.
      this.#probed = null
    }
  }

  /** Returns the current leader and term; null if there is no leader, or this node isn't a member or is far behind. */
  #leadership(): Leadership | null {
    const { leaderId, currentTerm: term } = this.#runtime.state
    return leaderId === null || !this.#isActiveMember() || this.#isFarBehind() ? null : { term, leaderId }
  }

  /** Whether this node is a member of a cluster that has finished bootstrapping. */
  #isActiveMember(): boolean {
    const { configuration } = this.#runtime
    if (configuration !== this.#configuration) {
      this.#configuration = configuration
      this.#isMember = findMember(configuration, this.#runtime.options.id) !== null
    }
    return this.#isMember && !this.#runtime.isBootstrapping
  }

  /**
   * Whether replication to this node lags far behind the leader. The lag is measured in time, because heavy load makes
   * a healthy follower lag by many entries. Entries that only wait to be applied don't count: overload gives every node
   * such a backlog, and would make them all unready.
   */
  #isFarBehind(): boolean {
    const { state, settings } = this.#runtime
    const { freshPending: known } = state
    if (known === null || state.commitIndex >= known.commitIndex || state.role === 'leader') return false
    return state.now - known.at >= FAR_BEHIND_TIMEOUTS * settings.electionTimeoutMs
  }

  /** Whether `known` matches the current leader and term. */
  #isCurrent(known: Leadership | null): boolean {
    const { leaderId, currentTerm } = this.#runtime.state
    if (leaderId === null || !this.#isActiveMember() || this.#isFarBehind()) return known === null
    return known !== null && known.term === currentTerm && known.leaderId === leaderId
  }
}
