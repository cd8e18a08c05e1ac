// The spans of one proposal on one node: one for the whole and, if that is recorded, a child span for each stage. The stages spent on the
// disk, the other members and the state machine are derived from the core's indexes at the end of a turn.
import type { CoreView } from '../../core/state.js'
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { Span, Spans } from '../options/spans.js'

/** The parts of the core's state that are needed to tell which stage a traced proposal has reached. */
type TracedState = Pick<CoreView, 'role' | 'currentTerm' | 'leaderId' | 'persistedIndex' | 'commitIndex' | 'progress'>

/** Log position of the proposal's last entry. */
interface EntryPosition {
  readonly index: LogIndex
  readonly term: Term
}

export class ProposalTrace {
  readonly #spans: Spans
  readonly #root: Span
  readonly #onPlaced: (trace: ProposalTrace) => void
  /** The open span of each proposal stage that is in progress. */
  readonly #stages = new Map<'queue' | 'append' | 'write' | 'commit' | 'apply', Span>()
  readonly #replicas = new Map<NodeId, Span>()
  #position: EntryPosition | null = null
  #isEnded = false

  /**
   * @param onPlaced - called when the proposal has been appended to a log; from then on the caller must call `advance`
   * to update the spans
   */
  constructor(spans: Spans, whole: Span, onPlaced: (trace: ProposalTrace) => void) {
    this.#spans = spans
    this.#root = whole
    this.#onPlaced = onPlaced
  }

  /** Trace context to send to a remote leader; undefined if the span isn't recorded. */
  get carrier(): string | undefined {
    return this.#root.carrier
  }

  get isEnded(): boolean {
    return this.#isEnded
  }

  /** Starts the `queue` stage, initially or on a retry. */
  queued(): void {
    this.#endStage('append')
    this.#beginStage('queue')
  }

  /** Starts the `append` stage: the proposal is on its way to the leader's log. */
  taken(): void {
    this.#endStage('queue')
    this.#beginStage('append')
  }

  appendedAt(index: LogIndex, term: Term): void {
    if (this.#isEnded) return
    if (!this.#stages.has('append')) this.taken()
    this.#position = { index, term }
    this.#onPlaced(this)
  }

  /** Ends the stages that have finished, and starts the next ones. */
  advance(state: TracedState): void {
    if (this.#position === null) return
    const { index } = this.#position
    const isWritten = state.persistedIndex >= index
    const isCommitted = state.commitIndex >= index
    if (!this.#isEnded) {
      if (this.#endStage('append')) this.#spread(state, this.#position, { isWritten, isCommitted })
      if (isWritten) this.#endStage('write')
      if (isCommitted) this.#endStage('commit')
      if (isWritten && isCommitted && !this.#stages.has('apply')) this.#beginStage('apply')
    }
    this.#endReplicated(state, this.#position)
  }

  /** Whether a member has yet to confirm that it holds the entry. */
  get awaitsReplicas(): boolean {
    return this.#replicas.size > 0
  }

  /** The members that haven't yet acknowledged the proposal's log entry. */
  get awaited(): Iterable<NodeId> {
    return this.#replicas.keys()
  }

  /** Ends the trace when the proposal succeeds or fails. */
  end(error?: unknown): void {
    if (this.#isEnded) return
    this.#isEnded = true
    for (const span of this.#stages.values()) span.end(error)
    this.#stages.clear()
    this.#root.end(error)
  }

  /** Ends the replication spans of members that haven't responded, with a timeout error. */
  giveUpReplicas(why: string): void {
    for (const [peer, span] of this.#replicas) {
      span.end(new RaftError('RAFT_TIMEOUT', `'${peer}' has not answered: ${why}`))
    }
    this.#replicas.clear()
  }

  #spread(
    { role, currentTerm, progress }: TracedState,
    { index, term }: EntryPosition,
    { isWritten, isCommitted }: { readonly isWritten: boolean; readonly isCommitted: boolean },
  ): void {
    const place = { 'raft.index': index, 'raft.term': term }
    if (!isWritten) this.#beginStage('write', place)
    if (!isCommitted) this.#beginStage('commit', place)
    if (role !== 'leader' || currentTerm !== term) return
    for (const [peer, { matchIndex }] of progress) {
      if (matchIndex >= index) continue
      this.#replicas.set(peer, this.#spans.begin('raft.replicate', { ...place, 'raft.peer': peer }, this.#root))
    }
  }

  #endReplicated({ role, currentTerm, progress }: TracedState, { index, term }: EntryPosition): void {
    if (this.#replicas.size === 0) return
    if (role !== 'leader' || currentTerm !== term) this.giveUpReplicas(`this node doesn't lead term ${term} any more`)
    for (const [peer, span] of this.#replicas) {
      if ((progress.get(peer)?.matchIndex ?? 0) < index) continue
      span.end()
      this.#replicas.delete(peer)
    }
  }

  #beginStage(stage: 'queue' | 'append' | 'write' | 'commit' | 'apply', attributes = {}): void {
    if (this.#isEnded) return
    this.#stages.set(stage, this.#spans.begin(`raft.${stage}`, attributes, this.#root))
  }

  /** Ends a stage, and returns whether it was in progress. */
  #endStage(stage: 'queue' | 'append' | 'write' | 'commit'): boolean {
    this.#stages.get(stage)?.end()
    return this.#stages.delete(stage)
  }
}
