// Entry point of this component. Checks that all members have the same state, as they should after applying the same
// entries. The leader periodically asks each member for a digest of its state at the log's last index: under load no
// member can have passed that index, and in an idle cluster every member has reached it. A member that is past the
// index, or doesn't reach it soon, is asked again later.
//
// A plain state without a digest is compared by hashes that the node computes itself. Their result is only reported: it
// never outvotes a member, because the application didn't ask for the comparison.
import { HASHES_SINCE } from '../../codec/message-layout.js'
import type { DigestRequest, DigestResponse } from '../../core/digest-messages.js'
import type { Message } from '../../core/messages.js'
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import { isRaftError, textOf } from '../../errors.js'
import type { ResolvedReadOptions } from '../options/call-options.js'
import { type Divergence, DivergenceTracker, holdsMajority, summarizeHashes } from './divergence.js'
import { divergedError } from '../failures/failures.js'
import { isCompared, ORIGIN } from '../platform/machine-tree.js'
import type { ProtocolRuntime } from '../runtime/runtime.js'
import { DIGEST_SCOPE, type Hashes, StateHashes } from './state-hashes.js'

/** Interval between two comparisons, in election timeouts. */
const INTERVAL_TIMEOUTS = 20
/** Maximum length of a valid digest, in characters. */
export const MAX_DIGEST_LENGTH = 256

/** The node runtime, plus what `DigestCheck` needs from the components above it. */
export interface DigestCheckRuntime extends ProtocolRuntime {
  onDiverged(divergence: Divergence): void
}

type Read = (query: () => unknown, options: ResolvedReadOptions) => Promise<{ value: unknown; index: LogIndex }>

interface Comparison {
  readonly term: Term
  readonly index: LogIndex
  readonly digests: Map<NodeId, string>
  readonly hashes: Map<NodeId, Hashes>
}

export class DigestCheck {
  readonly #runtime: DigestCheckRuntime
  readonly #read: Read
  /** Digests the whole current state; undefined if the state machine has no digest. */
  readonly #digest: (() => unknown) | undefined
  readonly #isCompared: boolean
  readonly #stateHashes: StateHashes
  readonly #byDigests: DivergenceTracker
  readonly #byHashes: DivergenceTracker
  #comparison: Comparison | null = null
  /** The result of the last comparison of digests, among the members that answered. */
  #verdict: Divergence | null = null
  /**
   * Last index for which this node has reported a state digest since it started. The leader's comparison result for any
   * other index is about a state that this node no longer has.
   */
  #answeredIndex: LogIndex = 0
  #nextAt = 0
  #isClosed = false
  /** The index at which a leader found that a majority's state differs from this node's; 0 if none. */
  outvotedAt: LogIndex = 0

  constructor(runtime: DigestCheckRuntime, read: Read) {
    this.#runtime = runtime
    this.#read = read
    const { stateDigest, tree } = runtime.options.stateMachine
    this.#digest = stateDigest
    this.#isCompared = isCompared(tree.given)
    this.#stateHashes = new StateHashes(tree, (field, reason) =>
      runtime.report('warn', 'A field of the state is not compared: give its state machine a digest', {
        field,
        reason,
      }),
    )
    this.#byDigests = new DivergenceTracker((found) => runtime.onDiverged(found))
    this.#byHashes = new DivergenceTracker((found) => runtime.onDiverged(found))
  }

  /** The latest divergence that this leader detected; null if the members agree. */
  get divergence(): Divergence | null {
    return this.#byDigests.current ?? this.#byHashes.current
  }

  /** Starts a comparison if this node is the leader and one is due. Called at the end of each turn. */
  compareIfDue(): void {
    const { state, settings } = this.#runtime
    if (state.now < this.#nextAt || !this.#isCompared || this.#isClosed) return
    this.#nextAt = state.now + INTERVAL_TIMEOUTS * settings.electionTimeoutMs
    if (state.role !== 'leader') {
      this.#comparison = null
      this.#verdict = null
      this.#byDigests.reset()
      this.#byHashes.reset()
      return
    }
    if (this.#comparison?.term === state.currentTerm) this.#evaluate(this.#comparison)
    void this.#compare()
  }

  /** Handles digest requests and responses. Returns false for any other message. */
  intercepts(from: NodeId, message: Message): boolean {
    if (message.type === 'digestRequest') void this.#respond(from, message)
    else if (message.type === 'digestResponse') this.#onResponse(from, message)
    else return false
    return true
  }

  close(): void {
    this.#isClosed = true
  }

  async #compare(): Promise<void> {
    const { options, state, peers } = this.#runtime
    const term = state.currentTerm
    const index = state.log.lastIndex
    this.#comparison = { term, index, digests: new Map(), hashes: new Map() }
    // A lone state machine with a digest has nothing to hash.
    const hasHashes = this.#digest === undefined || options.stateMachine.tree.given[ORIGIN]?.parts !== undefined
    let needsOwnHashes = false
    for (const peer of state.progress.keys()) {
      const wantsHashes = hasHashes && (peers.protocolOf(peer) ?? 0) >= HASHES_SINCE
      if (!wantsHashes && this.#digest === undefined) continue
      needsOwnHashes ||= wantsHashes
      const outvotedAt = this.#outvoted(peer)
      this.#runtime.send(peer, { type: 'digestRequest', term, index, outvotedAt, ...(wantsHashes && { wantsHashes }) })
    }
    const own = await this.#responseTo({ term, index, wantsHashes: needsOwnHashes })
    if (own !== null) this.#onResponse(options.id, own)
  }

  /** Returns the index at which the member's state differed from the majority's, or 0 if it didn't. */
  #outvoted(member: NodeId): LogIndex {
    const verdict = this.#verdict
    if (verdict === null || !holdsMajority(verdict, this.#runtime.state.quorum.incoming)) return 0
    return verdict.groups.slice(1).some((group) => group.includes(member)) ? verdict.index : 0
  }

  async #respond(leader: NodeId, request: DigestRequest): Promise<void> {
    const { term, index, outvotedAt } = request
    if (term < this.#runtime.state.currentTerm) return
    this.#onVerdict(outvotedAt === this.#answeredIndex ? outvotedAt : 0)
    const response = await this.#responseTo(request)
    if (response !== null && !this.#isClosed) {
      this.#answeredIndex = index
      this.#runtime.send(leader, response)
    }
  }

  #onResponse(from: NodeId, { term, index, digest, hashes }: DigestResponse): void {
    const comparison = this.#comparison
    if (comparison?.term !== term || comparison.index !== index) return
    if (hashes !== undefined) comparison.hashes.set(from, new Map(hashes))
    if (hashes?.some(([key]) => key === DIGEST_SCOPE) !== false) comparison.digests.set(from, digest)
  }

  /** Resolves with null if the state is already past the requested index or doesn't reach it soon. */
  async #responseTo({
    term,
    index,
    wantsHashes,
  }: Omit<DigestRequest, 'type' | 'outvotedAt'>): Promise<DigestResponse | null> {
    if (this.#isClosed || (this.#digest === undefined && !wantsHashes)) return null
    let hashes: Hashes | undefined
    const digest = await this.#digestAt(index, () => {
      const { appliedIndex, settings } = this.#runtime
      // Before the application's digest, whose failure shouldn't hide a difference in another part.
      if (wantsHashes && appliedIndex === index) hashes = this.#stateHashes.compute(settings.electionTimeoutMs)
      return this.#digest === undefined ? '' : this.#digest()
    })
    if (digest === null && hashes === undefined) return null
    if (digest === null) hashes?.delete(DIGEST_SCOPE)
    return { type: 'digestResponse', term, index, digest: digest ?? '', ...(hashes && { hashes: [...hashes] }) }
  }

  /** Resolves with what `digest` returns at `minIndex`; null if it fails or runs at another index. */
  async #digestAt(minIndex: LogIndex, digest: () => unknown): Promise<string | null> {
    const common = { signal: undefined, timeoutMs: 2 * this.#runtime.settings.electionTimeoutMs, isOfNode: true }
    try {
      const options = { ...common, consistency: 'local', minIndex, maxStalenessMs: Number.POSITIVE_INFINITY } as const
      const { value, index } = await this.#read(digest, options)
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

  #evaluate({ index, digests, hashes }: Comparison): void {
    const { state, options } = this.#runtime
    const members = [options.id, ...state.progress.keys()]
    this.#byHashes.record(index, members, summarizeHashes(hashes, this.#stateHashes.names))
    if (this.#digest === undefined) return
    // While a deployment gives a part a digest, the members' digests cover different parts. Those that cover the same
    // parts as the leader's are compared, and so are those of older releases, which don't report what they cover.
    const scopeOf = (id: NodeId): number | undefined => hashes.get(id)?.get(DIGEST_SCOPE)
    const scope = members.map(scopeOf).find((each) => each !== undefined)
    const summaries = new Map([...digests].filter(([id]) => (scopeOf(id) ?? scope) === scope))
    this.#verdict = this.#byDigests.record(index, members, { summaries })
    this.#onVerdict(this.#outvoted(options.id))
  }

  #onVerdict(outvotedAt: LogIndex): void {
    this.outvotedAt = outvotedAt
    const { id, onDivergence } = this.#runtime.options
    if (onDivergence === 'stop' && outvotedAt > 0) this.#runtime.fail(divergedError(id, outvotedAt))
  }
}
