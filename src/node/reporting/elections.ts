// Election metrics and spans for the instruments.
import type { RoleChange } from '../../core/output.js'
import type { NodeId } from '../../core/types.js'
import type { FixedOptions } from '../options/options.js'
import { NO_PARENT, type Span, type Spans } from '../options/spans.js'

/**
 * Times elections: from when a node lost its leader until it won. Only the winner reports, so that each election counts once, and a node
 * that was cut off for an hour doesn't look like an hour-long election.
 */
export class ElectionMeter {
  readonly #options: FixedOptions
  /** When the leader was lost. Null while a leader is known, and before the first election. */
  #lostAt: number | null = null

  constructor(options: FixedOptions) {
    this.#options = options
  }

  /** Called when the known leader changes, or becomes unknown. */
  onLeader(leader: NodeId | null, nowMs: number): void {
    const { id, meter } = this.#options
    if (leader === null) {
      this.#lostAt ??= nowMs
      return
    }
    if (leader === id && this.#lostAt !== null) meter?.observe('raft_election_seconds', (nowMs - this.#lostAt) / 1_000)
    this.#lostAt = null
  }
}

/**
 * Traces elections and role changes. An election span lasts from when a node requests votes until it becomes leader or
 * follower.
 */
export class RoleSpans {
  readonly #spans: Spans
  #election: Span | null = null

  constructor(spans: Spans) {
    this.#spans = spans
  }

  onRole({ role, previous, term, reason }: RoleChange): void {
    const isElection = role === 'preCandidate' || role === 'candidate'
    if (isElection && this.#election === null) {
      // A pre-candidate hasn't incremented its term yet, so the election is for `term + 1`.
      const attributes = { 'raft.term': role === 'candidate' ? term : term + 1, 'raft.reason': reason }
      this.#election = this.#spans.begin('raft.election', attributes, NO_PARENT)
    }
    const attributes = { 'raft.role': role, 'raft.previous_role': previous, 'raft.term': term, 'raft.reason': reason }
    this.#spans.begin('raft.role', attributes, this.#election ?? NO_PARENT).end()
    if (!isElection) this.close()
  }

  close(): void {
    this.#election?.end()
    this.#election = null
  }
}
