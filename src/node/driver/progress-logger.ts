// Log lines about a node's routine work: replicating, applying, and sending and receiving heartbeats. Each check logs what is new since the last
// one. Checks are spaced out, so that a busy node writes no more lines than an idle one, and lines that nobody sees cost almost nothing.
import type { CoreView } from '../../core/state.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import type { Logger } from '../../interfaces/logger.js'
import type { LogThrottle } from '../platform/logger.js'

/** Interval between checks, ms. */
const LOOK_MS = 100
/** Interval between lines about heartbeats, ms: they are repetitive. */
const HEARTBEAT_MS = 1_000

/** What was last logged about a peer. */
interface Told {
  readonly matchIndex: LogIndex
  /** Whether it has had all that was committed, since it was last away. */
  readonly hasCaughtUp: boolean
}

export class ProgressLogger {
  readonly #node: NodeId
  readonly #logger: Logger
  readonly #throttle: LogThrottle
  #nextLookAt = Number.NEGATIVE_INFINITY
  #nextHeartbeatAt = Number.NEGATIVE_INFINITY
  /** At the last check. */
  #commitIndex: LogIndex = 0
  #lastApplied: LogIndex | null = null
  #contactAt = Number.NEGATIVE_INFINITY
  /** For the term that this node leads. */
  readonly #peers = new Map<NodeId, Told>()

  constructor(node: NodeId, logger: Logger, throttle: LogThrottle) {
    this.#node = node
    this.#logger = logger
    this.#throttle = throttle
  }

  /** This node now leads a different term, or none. */
  onRole(): void {
    this.#peers.clear()
  }

  /** When it is back, the log says that it has caught up again. */
  onPeerLost(peer: NodeId): void {
    const told = this.#peers.get(peer)
    if (told !== undefined) this.#peers.set(peer, { ...told, hasCaughtUp: false })
  }

  /** To be called in each turn. */
  tellNews(state: CoreView): void {
    if (state.now < this.#nextLookAt) return
    this.#nextLookAt = state.now + LOOK_MS
    if (state.role === 'leader') this.#tellOfPeers(state)
    if (this.#lastApplied !== null && state.lastApplied > this.#lastApplied) {
      const { lastApplied, commitIndex } = state
      this.#logger.debug({ node: this.#node, lastApplied, commitIndex }, 'Entries applied')
    }
    this.#lastApplied = state.lastApplied
    this.#commitIndex = state.commitIndex
    if (state.now >= this.#nextHeartbeatAt) this.#tellOfHeartbeats(state)
  }

  #tellOfPeers(state: CoreView): void {
    for (const peer of this.#peers.keys()) if (!state.progress.has(peer)) this.#peers.delete(peer)
    // What is committed this very moment may still be on its way.
    const needed = Math.max(this.#commitIndex, state.termFirstIndex)
    for (const [peer, { matchIndex, state: phase }] of state.progress) {
      const told = this.#peers.get(peer)
      if (matchIndex === (told?.matchIndex ?? 0)) continue
      const isNews = told?.hasCaughtUp !== true && phase === 'replicate' && matchIndex >= needed
      const level = isNews && this.#throttle.allows(`caught up ${peer}`) ? 'info' : 'debug'
      this.#logger[level]({ node: this.#node, peer, matchIndex }, 'Log replication successful')
      this.#peers.set(peer, { matchIndex, hasCaughtUp: phase !== 'snapshot' && (isNews || told?.hasCaughtUp === true) })
    }
  }

  #tellOfHeartbeats({ now, role, currentTerm: term, commitIndex, leaderId, ...state }: CoreView): void {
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
