// Logs a node's routine work: replicating, applying, and sending and receiving heartbeats. Each check logs what has
// changed since the previous one. Checks are throttled, so a busy node logs no more than an idle one, and lines below
// the log level cost almost nothing.
import { awaitedVoters } from '../../core/awaited-members.js'
import type { CoreView } from '../../core/state.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import type { Logger } from '../../interfaces/logger.js'
import type { LogThrottle } from '../platform/logger.js'

/** Interval between checks, in ms. */
const CHECK_INTERVAL_MS = 100
/** Interval between heartbeat log lines, in ms. They are repetitive, so they are logged less often. */
const HEARTBEAT_MS = 1_000

/** What was last logged about a peer. */
interface LoggedProgress {
  readonly matchIndex: LogIndex
  /** Whether the peer has caught up with the commit index since it was last unreachable. */
  readonly hasCaughtUp: boolean
}

export class ProgressLogger {
  readonly #node: NodeId
  readonly #logger: Logger
  readonly #throttle: LogThrottle
  #nextCheckAt = Number.NEGATIVE_INFINITY
  #nextHeartbeatAt = Number.NEGATIVE_INFINITY
  /** Values seen at the last check. */
  #commitIndex: LogIndex = 0
  #lastApplied: LogIndex | null = null
  #contactAt = Number.NEGATIVE_INFINITY
  /** Logged progress of each peer, for the current leader term. */
  readonly #peers = new Map<NodeId, LoggedProgress>()

  constructor(node: NodeId, logger: Logger, throttle: LogThrottle) {
    this.#node = node
    this.#logger = logger
    this.#throttle = throttle
  }

  /** Resets the per-peer progress after a role change. */
  onRole(): void {
    this.#peers.clear()
  }

  /** Marks the peer as lagging, so that it is logged again when it catches up. */
  onPeerLost(peer: NodeId): void {
    const logged = this.#peers.get(peer)
    if (logged !== undefined) this.#peers.set(peer, { ...logged, hasCaughtUp: false })
  }

  /** Logs any progress since the last check. Call it on every turn. */
  logProgress(state: CoreView): void {
    if (state.now < this.#nextCheckAt) return
    this.#nextCheckAt = state.now + CHECK_INTERVAL_MS
    if (state.role === 'leader') this.#logPeers(state)
    if (state.change !== null) this.#logAwaitedVoters(state)
    if (this.#lastApplied !== null && state.lastApplied > this.#lastApplied) {
      const { lastApplied, commitIndex } = state
      this.#logger.debug({ node: this.#node, lastApplied, commitIndex }, 'Entries applied')
    }
    this.#lastApplied = state.lastApplied
    this.#commitIndex = state.commitIndex
    if (state.now >= this.#nextHeartbeatAt) this.#logHeartbeats(state)
  }

  #logPeers(state: CoreView): void {
    for (const peer of this.#peers.keys()) if (!state.progress.has(peer)) this.#peers.delete(peer)
    // Use the commit index of the previous check, because newly committed entries may still be in flight.
    const needed = Math.max(this.#commitIndex, state.termFirstIndex)
    for (const [peer, { matchIndex, state: phase }] of state.progress) {
      const logged = this.#peers.get(peer)
      if (matchIndex === (logged?.matchIndex ?? 0)) continue
      const hasJustCaughtUp = logged?.hasCaughtUp !== true && phase === 'replicate' && matchIndex >= needed
      const level = hasJustCaughtUp && this.#throttle.allows(`caught up ${peer}`) ? 'info' : 'debug'
      this.#logger[level]({ node: this.#node, peer, matchIndex }, 'Log replication successful')
      this.#peers.set(peer, {
        matchIndex,
        hasCaughtUp: phase !== 'snapshot' && (hasJustCaughtUp || logged?.hasCaughtUp === true),
      })
    }
  }

  #logAwaitedVoters(state: CoreView): void {
    const voters = awaitedVoters(state).join(',')
    if (voters === '' || !this.#throttle.allows(`awaited ${voters}`)) return
    const text = 'A membership change waits for voters to catch up: removing or demoting one of them cancels it'
    this.#logger.warn({ node: this.#node, voters }, text)
  }

  #logHeartbeats({ now, role, currentTerm: term, commitIndex, leaderId, ...state }: CoreView): void {
    const node = this.#node
    if (role === 'leader') {
      if (state.progress.size === 0) return
      this.#logger.debug({ node, term, commitIndex, peers: [...state.progress.keys()].join(',') }, 'Heartbeats sent')
    } else {
      if (leaderId === null || state.leaderContactAt <= this.#contactAt) return
      this.#contactAt = state.leaderContactAt
      this.#logger.debug({ node, leader: leaderId, term, commitIndex }, 'Heartbeat received')
    }
    this.#nextHeartbeatAt = now + HEARTBEAT_MS
  }
}
