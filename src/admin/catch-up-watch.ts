// Decides whether a new member is really catching up, and explains a stall. The leader reports with every heartbeat,
// and may send the same snapshot again and again, so only a position beyond the highest so far counts as progress.
import type { NodeId } from '../core/types.js'
import type { MembershipOptions } from '../node/options/call-options.js'
import type { AnyRaftNode } from '../node/raft-node.js'
import { progressMark } from '../node/reporting/progress-text.js'

type Report = Parameters<NonNullable<MembershipOptions['onProgress']>>[0]

interface Position {
  readonly term: number
  readonly matchIndex: number
  readonly snapshotOffset: number
}

const RETRY_ADVICE = 'add it again with a longer timeout'

export class CatchUpWatch {
  readonly #node: AnyRaftNode
  readonly #id: NodeId
  /** The highest position of each member that the change waits for, which may include voters that lag. */
  readonly #positions = new Map<NodeId, Position>()
  #latest: Report | null = null
  /** The highest index that the member is known to have applied. */
  #lastApplied = 0
  #preparationMark = ''
  /** Set when the leader's first snapshot for the member is written. Writing others that it refuses is no progress. */
  #isPrepared = false

  /** @param id - the new member */
  constructor(node: AnyRaftNode, id: NodeId) {
    this.#node = node
    this.#id = id
  }

  /** Records a report of the leader. Returns whether it shows progress. */
  record(report: Report): boolean {
    const hasStoredMore = this.#recordPosition(report)
    const { id, lastApplied } = report
    if (id !== this.#id || lastApplied === undefined) return hasStoredMore
    // Entries keep arriving at a member whose apply hangs.
    const hasAppliedMore = lastApplied > this.#lastApplied
    this.#lastApplied = Math.max(this.#lastApplied, lastApplied)
    return hasAppliedMore
  }

  #recordPosition(report: Report): boolean {
    const { id, matchIndex, snapshotOffset = 0 } = report
    const { currentTerm: term } = this.#node.status()
    const highest = this.#positions.get(id) ?? { term, matchIndex: 0, snapshotOffset: 0 }
    // After new entries, and under a new leader, the offset is that of another snapshot.
    const isFresh = matchIndex > highest.matchIndex || term > highest.term
    if (id === this.#id) this.#latest = report
    if (id === this.#id && isFresh) this.#isPrepared = false
    if (!isFresh && snapshotOffset <= highest.snapshotOffset) return false
    this.#positions.set(id, { term, matchIndex: Math.max(matchIndex, highest.matchIndex), snapshotOffset })
    return matchIndex > highest.matchIndex || snapshotOffset > 0
  }

  /** Whether this node, as the leader, has written more of a snapshot for the member since the previous check. */
  hasPreparedMore(): boolean {
    const transfer = this.#node.status().peers.find(({ id }) => id === this.#id)?.snapshotTransfer
    const before = this.#preparationMark
    this.#preparationMark = transfer?.activity === 'preparing' ? progressMark(transfer) : ''
    if (this.#isPrepared || this.#preparationMark === before) return false
    this.#isPrepared = this.#preparationMark === ''
    return true
  }

  /** Returns the likely cause of a stall, and what to do; null if the change isn't waiting for the member. */
  explainStall(): string | null {
    const { configuration, quorumOk } = this.#node.status()
    const isLearner = configuration.members.some(({ id, suffrage }) => id === this.#id && suffrage === 'learner')
    if (!quorumOk || !isLearner || this.#latest === null) return null
    const { matchIndex, lastIndex, lastApplied } = this.#latest
    if (lastApplied !== undefined) {
      return `'${this.#id}' has the log, but stays a learner until it has applied it and its state has been compared. See its log and, unless its apply hangs, ${RETRY_ADVICE}`
    }
    if (matchIndex >= lastIndex) return null
    return `'${this.#id}' has ${matchIndex} of ${lastIndex} entries, and stays a learner. ${this.#advice()}`
  }

  #advice(): string {
    const { id: node, peers } = this.#node.status()
    const id = this.#id
    const peer = peers.find((each) => each.id === id)
    if (peer === undefined) {
      return `See the log of '${id}', and check its address. '${node}' isn't the leader, so it can't see a snapshot being written or restored: if one is, ${RETRY_ADVICE}`
    }
    if (peer.refusal !== null) return `The leader refuses it: ${peer.refusal}`
    if (peer.lastContactMs === null || peer.silent) {
      return `It doesn't answer: start it, see its log, and add it again. If its address is wrong, correct that with members update first`
    }
    if (peer.snapshotTransfer?.activity === 'installing') {
      return `It is restoring a snapshot, and the leader can't see how far it is: see the log of '${id}' and, unless the restore hangs, ${RETRY_ADVICE}`
    }
    if (peer.snapshotTransfer?.activity === 'preparing') {
      return `The leader is still writing a snapshot for it: see the log of '${node}', and ${RETRY_ADVICE}`
    }
    return `It answers, but stores nothing new: see the log of '${id}' for the cause, such as a full disk. Then add it again, or remove it`
  }
}
