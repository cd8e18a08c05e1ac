// Checks that a leader doesn't discard entries that a responsive peer still needs. The peer would need a snapshot
// instead, which loses no data, so no other check would detect it.
import type { CoreEvent, CoreView, LogIndex, NodeId } from '../../core/index.js'
import { heardAt } from '../../core/progress.js'

export class CompactionChecker {
  #electionTimeoutMs: number
  #baseIndex: LogIndex = 0
  /** Peers that already needed a snapshot before the last step. */
  #needSnapshot: ReadonlySet<NodeId> = new Set()
  /**
   * The time from which the leader measured its peers' silence, saved before the last step, because a step that
   * compacts the log may reset that time afterwards.
   */
  #quorumCheckSince = Number.NEGATIVE_INFINITY

  /** @param electionTimeoutMs - Infinity if unknown, in which case every peer counts as responsive */
  constructor(electionTimeoutMs: number) {
    this.#electionTimeoutMs = electionTimeoutMs
  }

  /** Called after each step of the core. Returns a description of the violation, or null. */
  observe(state: CoreView, event: CoreEvent | null): string | null {
    if (event?.type === 'reconfigure') this.#electionTimeoutMs = event.electionTimeoutMs
    const { baseIndex } = state.log
    const hasCompacted = baseIndex > this.#baseIndex
    const stranded = hasCompacted
      ? [...state.progress].find(([id, peer]) => this.#needsCompactedEntries(state, id, peer))
      : undefined
    this.#baseIndex = baseIndex
    this.#quorumCheckSince = state.quorumCheckSince
    const needing = [...state.progress].filter(([, peer]) => peer.state === 'snapshot')
    this.#needSnapshot = new Set(needing.map(([id]) => id))
    if (stranded === undefined) return null
    const [id, { matchIndex }] = stranded
    return `it leads, forgot up to ${baseIndex}, and hears ${id}, which holds ${matchIndex}`
  }

  #needsCompactedEntries(
    state: CoreView,
    id: NodeId,
    peer: { readonly matchIndex: LogIndex; contactAt: number | null },
  ): boolean {
    const { log, now } = state
    if (this.#needSnapshot.has(id) || peer.matchIndex >= log.baseIndex) return false
    return now - heardAt({ quorumCheckSince: this.#quorumCheckSince }, state.progress.get(id)) < this.#electionTimeoutMs
  }
}
