// The leader's requests that this member has yet to answer, because its state hasn't reached their index. It keeps the
// oldest, so that a member with a long backlog still answers one, and the newest, which the others are waiting for.
// Meanwhile it reports its progress, so that the leader can tell a backlog from a stall.
import type { DigestProgress, DigestRequest } from '../../core/digest-messages.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import type { ResolvedReadOptions } from '../options/call-options.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { Summary } from './state-summary.js'

interface OpenRequestsContext {
  read(query: () => unknown, options: ResolvedReadOptions): Promise<{ value: unknown }>
  summarize(request: DigestRequest): Summary | Promise<Summary>
  /** Resolves when the replay check has ended; null if none is running. */
  replayEnded(): Promise<void> | null
  send(leader: NodeId, progress: DigestProgress): void
}

interface OpenRequest {
  readonly leader: NodeId
  readonly request: DigestRequest
  readonly replaced: AbortController
}

export class OpenRequests {
  readonly #runtime: NodeRuntime
  readonly #context: OpenRequestsContext
  #open: readonly OpenRequest[] = []
  #reportedIndex: LogIndex = 0
  #reportAt = 0

  constructor(runtime: NodeRuntime, context: OpenRequestsContext) {
    this.#runtime = runtime
    this.#context = context
  }

  /** Resolves with the summary at the request's index; with null if the state is past it, or the request is replaced. */
  async summaryFor(leader: NodeId, request: DigestRequest): Promise<Summary | null> {
    const opened = { leader, request, replaced: new AbortController() }
    this.#add(opened)
    try {
      // A state that is about to fail its replay check must not vote.
      const replayEnded = this.#context.replayEnded()
      if (replayEnded !== null) await replayEnded
      return await this.#read(opened)
    } catch {
      // The request was replaced, or the node is overloaded or has stopped. The leader asks again.
      return null
    } finally {
      this.#open = this.#open.filter((each) => each !== opened)
    }
  }

  /** Tells the leader if the state has advanced, at most once per heartbeat interval. Called in each turn. */
  reportProgress(): void {
    const oldest = this.#open[0]
    if (oldest === undefined) return
    const { appliedIndex: lastApplied, state, settings } = this.#runtime
    if (state.now < this.#reportAt || lastApplied === this.#reportedIndex) return
    this.#reportedIndex = lastApplied
    this.#reportAt = state.now + settings.heartbeatIntervalMs
    const { term, index } = oldest.request
    if (term !== state.currentTerm) return
    this.#context.send(oldest.leader, { type: 'digestProgress', term, index, lastApplied })
  }

  #add(opened: OpenRequest): void {
    const { appliedIndex, clock, settings } = this.#runtime
    const { term, index } = opened.request
    // An idle cluster repeats its index, so the requests of a long replay would all hash the state in one turn.
    const kept = this.#open.slice(0, 1).filter(({ request }) => request.term === term && request.index !== index)
    for (const each of this.#open) if (!kept.includes(each)) each.replaced.abort()
    if (this.#open.length === 0) {
      // Most requests are answered sooner, and need no report.
      this.#reportAt = clock.now() + settings.heartbeatIntervalMs
      this.#reportedIndex = appliedIndex
    }
    this.#open = [...kept, opened]
  }

  async #read({ request, replaced: { signal } }: OpenRequest): Promise<Summary | null> {
    const runtime = this.#runtime
    if (runtime.isClosed || signal.aborted) return null
    const query = (): Summary | Promise<Summary> | null => {
      // In a later term, another entry may have that index.
      const isAtEntry = runtime.appliedIndex === request.index && runtime.state.currentTerm <= request.term
      return isAtEntry ? this.#context.summarize(request) : null
    }
    const { value } = await this.#context.read(query, {
      consistency: 'local',
      minIndex: request.index,
      maxStalenessMs: Number.POSITIVE_INFINITY,
      signal,
      timeoutMs: Number.POSITIVE_INFINITY,
      isOfNode: true,
    })
    return value as Summary | null
  }
}
