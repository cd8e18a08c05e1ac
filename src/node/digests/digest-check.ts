// Entry point of this component. Checks that all members have the same state, as they should after applying the same
// entries. The leader periodically asks each member for a digest of its state at the log's last index: under load no
// member can have passed that index, and in an idle cluster every member has reached it. A member that is past the
// index, or doesn't reach it soon, is asked again later.
import type { Message } from '../../core/messages.js'
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import { isRaftError, textOf } from '../../errors.js'
import type { ResolvedReadOptions } from '../options/call-options.js'
import { type Divergence, divergenceOf, holdsMajority } from './divergence.js'
import { divergedError } from '../failures/failures.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Interval between two comparisons, in election timeouts. */
const INTERVAL_TIMEOUTS = 20
/** Maximum length of a valid digest, in characters. */
export const MAX_DIGEST_LENGTH = 256

/** The node runtime, plus the callback that `DigestCheck` uses to report a divergence. */
export interface DigestCheckRuntime extends NodeRuntime {
  onDiverged(divergence: Divergence): void
}

type Read = (query: () => unknown, options: ResolvedReadOptions) => Promise<{ value: unknown; index: LogIndex }>

interface Comparison {
  readonly term: Term
  readonly index: LogIndex
  readonly digests: Map<NodeId, string>
}

export class DigestCheck {
  readonly #runtime: DigestCheckRuntime
  readonly #read: Read
  /** Digests the whole current state; undefined if the state machine has no digest. */
  readonly #digest: (() => unknown) | undefined
  #comparison: Comparison | null = null
  #agreedIndex: LogIndex = 0
  /** The result of the last comparison, among the members that answered. */
  #verdict: Divergence | null = null
  /**
   * Last index for which this node has reported a state digest since it started. The leader's comparison result for any
   * other index is about a state that this node no longer has.
   */
  #answeredIndex: LogIndex = 0
  #nextAt = 0
  #isClosed = false
  /** The latest divergence that this leader detected; null if the members agree. */
  divergence: Divergence | null = null
  /** The index at which a leader found that a majority's state differs from this node's; 0 if none. */
  outvotedAt: LogIndex = 0

  constructor(runtime: DigestCheckRuntime, read: Read) {
    this.#runtime = runtime
    this.#read = read
    this.#digest = runtime.options.stateMachine.stateDigest
  }

  /** Starts a comparison if this node is the leader and one is due. Called at the end of each turn. */
  compareIfDue(): void {
    const { state, settings } = this.#runtime
    if (state.now < this.#nextAt || this.#digest === undefined || this.#isClosed) return
    this.#nextAt = state.now + INTERVAL_TIMEOUTS * settings.electionTimeoutMs
    if (state.role !== 'leader') {
      this.#comparison = null
      this.#agreedIndex = 0
      this.#verdict = null
      this.divergence = null
      return
    }
    if (this.#comparison?.term === state.currentTerm) this.#evaluate(this.#comparison)
    void this.#compare()
  }

  /** Handles digest requests and responses. Returns false for any other message. */
  intercepts(from: NodeId, message: Message): boolean {
    if (message.type === 'digestRequest') void this.#respond(from, message.term, message.index, message.outvotedAt)
    else if (message.type === 'digestResponse') this.#onResponse(from, message)
    else return false
    return true
  }

  close(): void {
    this.#isClosed = true
  }

  async #compare(): Promise<void> {
    const { options, state } = this.#runtime
    const { currentTerm: term, log } = state
    const comparison: Comparison = { term, index: log.lastIndex, digests: new Map() }
    this.#comparison = comparison
    for (const peer of state.progress.keys()) {
      this.#runtime.send(peer, {
        type: 'digestRequest',
        term,
        index: comparison.index,
        outvotedAt: this.#outvoted(peer),
      })
    }
    const own = await this.#digestAt(comparison.index)
    if (own !== null) comparison.digests.set(options.id, own)
  }

  /** Returns the index at which the member's state differed from the majority's, or 0 if it didn't. */
  #outvoted(member: NodeId): LogIndex {
    const verdict = this.#verdict
    if (verdict === null || !holdsMajority(verdict, this.#runtime.state.quorum.incoming)) return 0
    return verdict.groups.slice(1).some((group) => group.includes(member)) ? verdict.index : 0
  }

  async #respond(leader: NodeId, term: Term, index: LogIndex, outvotedAt: LogIndex): Promise<void> {
    if (term < this.#runtime.state.currentTerm) return
    this.#onVerdict(outvotedAt === this.#answeredIndex ? outvotedAt : 0)
    const digest = await this.#digestAt(index)
    if (digest !== null && !this.#isClosed) {
      this.#answeredIndex = index
      this.#runtime.send(leader, { type: 'digestResponse', term, index, digest })
    }
  }

  #onResponse(from: NodeId, { term, index, digest }: { term: Term; index: LogIndex; digest: string }): void {
    const comparison = this.#comparison
    if (comparison?.term === term && comparison.index === index) comparison.digests.set(from, digest)
  }

  /**
   * Resolves with the digest at `minIndex`, or null if the state is already past that index or doesn't reach it soon.
   */
  async #digestAt(minIndex: LogIndex): Promise<string | null> {
    if (this.#digest === undefined || this.#isClosed) return null
    const common = { signal: undefined, timeoutMs: 2 * this.#runtime.settings.electionTimeoutMs, isOfNode: true }
    try {
      const options = { ...common, consistency: 'local', minIndex, maxStalenessMs: Number.POSITIVE_INFINITY } as const
      const { value, index } = await this.#read(this.#digest, options)
      if (typeof value === 'string' && value.length <= MAX_DIGEST_LENGTH) return index === minIndex ? value : null
      throw new Error(`digest must return a string of at most ${MAX_DIGEST_LENGTH} characters`)
    } catch (error) {
      if (!isRaftError(error)) {
        this.#runtime.report(
          'warn',
          'Digest failed, so this state is not compared',
          { reason: textOf(error) },
          'digest',
        )
      }
      return null
    }
  }

  #evaluate({ index, digests }: Comparison): void {
    const found = divergenceOf(digests, { index, agreedIndex: this.#agreedIndex })
    const before = this.divergence
    this.#verdict = found
    const { state } = this.#runtime
    const own = this.#runtime.options.id
    const isMissing = (id: NodeId): boolean => (id === own || state.progress.has(id)) && !digests.has(id)
    if (found === null) {
      // Keep reporting the earlier divergence until every member involved in it has sent a new digest, apart from
      // members that were removed.
      if (before?.groups.flat().some(isMissing) !== true) this.divergence = null
      if (![own, ...state.progress.keys()].some(isMissing)) this.#agreedIndex = index
    } else {
      this.divergence = found
      if (String(before?.groups) !== String(found.groups)) this.#runtime.onDiverged(found)
    }
    this.#onVerdict(this.#outvoted(own))
  }

  #onVerdict(outvotedAt: LogIndex): void {
    this.outvotedAt = outvotedAt
    const { id, onDivergence } = this.#runtime.options
    if (onDivergence === 'stop' && outvotedAt > 0) this.#runtime.fail(divergedError(id, outvotedAt))
  }
}
