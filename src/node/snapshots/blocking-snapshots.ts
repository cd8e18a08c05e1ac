// Makes a leader offer leadership to another voter before it takes a snapshot, if its previous snapshot blocked the
// event loop for about an election timeout or longer. The followers would otherwise elect a new leader, and the calls
// in flight would fail. A snapshot that holds commands for as long counts as blocking too. Every wait here is bounded: a
// snapshot is delayed, never prevented.
import { heardAt } from '../../core/progress.js'
import { hasQuorum } from '../../core/quorum.js'
import { responsivePeers } from '../../core/successor.js'
import type { Transfers } from '../calls/transfers.js'
import { reportProblem } from '../platform/fallback-logger.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/**
 * The event loop counts as blocked if this many election timeouts pass between two turns of the node's main loop. On an
 * idle node, at most 0.5 pass.
 */
const BLOCKING_TIMEOUTS = 0.75
/** A longer gap counts as this long, in ms. Otherwise a suspended machine could postpone its next snapshot by days. */
const MAX_BLOCKED_MS = 16_000

const BLOCKED_ADVICE = 'Give createStateMachine the option concurrentSnapshots, or have snapshot() yield small chunks'
const HELD_ADVICE =
  'Have snapshot() copy the state before its first await or yield, and set concurrentSnapshots = true. A wrapper must pass that property on'
const CONCURRENT_ADVICE =
  'Look for long work beside the snapshot, such as a loop over many records, and for a part that is encoded in one go'

/** How long voters allow for another's blocking snapshot: the default call timeout, or five election timeouts. */
export function blockAllowanceMs({ electionTimeoutMs }: NodeRuntime['settings']): number {
  return Math.max(5_000, 5 * electionTimeoutMs)
}

export class BlockingSnapshots {
  readonly #runtime: NodeRuntime
  readonly #transfers: Pick<Transfers, 'offer'>
  /**
   * How long this node's last snapshot blocked the event loop or held commands, in ms: 0 if it didn't, and null before the
   * first one.
   */
  blockedMs: number | null = null
  /** Whether this node, as a leader before its first snapshot, saw a voter stall when that voter's snapshot was due. */
  hasSeenStall = false
  /** The boot number with which each voter last fell silent, by its `Progress`. */
  readonly #silentBoots = new WeakMap<object, number>()
  /** When the node's main loop last ran during the snapshot in progress; null if no snapshot is in progress. */
  #turnAt: number | null = null
  #longestGapMs = 0
  /** When the next snapshot was first found to be due; null until then. */
  #dueAt: number | null = null
  #offer: 'none' | 'pending' | 'over' = 'none'

  constructor(runtime: NodeRuntime, transfers: Pick<Transfers, 'offer'>) {
    this.#runtime = runtime
    this.#transfers = transfers
  }

  /** Whether this node is the leader, and expects its next snapshot to block. */
  get isBlockingLeader(): boolean {
    return (this.blockedMs === null ? this.hasSeenStall : this.blockedMs > 0) && this.#runtime.state.role === 'leader'
  }

  /**
   * Lets a leader learn from the other voters' snapshots whether its own first one will block. A silence counts as a
   * stall only once the same incarnation answers again, because the voter may instead be down or restarting.
   */
  watchVoters(): void {
    const { state, settings } = this.#runtime
    if (this.blockedMs !== null || state.role !== 'leader') return
    const timeoutAgo = state.now - settings.electionTimeoutMs
    for (const id of state.quorum.incoming) {
      const progress = state.progress.get(id)
      // An incarnation that has answered no heartbeat yet is still starting.
      if (progress === undefined || progress.peerSentMs < 0) continue
      if (heardAt(state, progress) <= timeoutAgo) {
        this.#silentBoots.set(progress, progress.peerBoot)
      } else if (progress.confirmedAt > timeoutAgo) {
        this.hasSeenStall ||= this.#silentBoots.get(progress) === progress.peerBoot
      }
    }
  }

  /** Returns whether the snapshot that is due may start now. If not, ask again in each turn of the node's main loop. */
  mayBegin(): boolean {
    if (this.#offer !== 'none') return this.#offer === 'over'
    const { state, clock, settings } = this.#runtime
    // With fewer than three voters, there is no quorum without this node, whichever node leads.
    if (!this.isBlockingLeader || state.quorum.incoming.length < 3) return true
    const now = clock.now()
    this.#dueAt ??= now
    // Wait for a follower that may be blocked by its own snapshot. If this node blocked too, the next leader would have
    // no quorum.
    if (this.#awaitsFollower(this.#dueAt, now)) return false
    if (!hasQuorum(state.quorum, new Set(responsivePeers({ state, options: settings })))) return true
    this.#offerLeadership()
    return false
  }

  /** Called just before the state machine is asked for a snapshot. */
  began(now: number): void {
    this.#turnAt = now
    this.#longestGapMs = 0
    this.reset()
  }

  /** Called when the snapshot in progress is durable or has failed. @param heldMs - how long commands waited for its stream */
  ended(isComplete: boolean, heldMs: number): void {
    this.measureGap()
    this.#turnAt = null
    const blockedMs = Math.max(this.#longestGapMs, heldMs)
    const hasBlocked = this.#isLong(blockedMs)
    if (hasBlocked && (this.blockedMs ?? 0) === 0) this.#warn(heldMs)
    if (hasBlocked || isComplete) this.blockedMs = hasBlocked ? Math.min(blockedMs, MAX_BLOCKED_MS) : 0
  }

  /** Resets the wait for followers and the leadership offer, once the snapshot has begun or is no longer due. */
  reset(): void {
    this.#dueAt = null
    this.#offer = 'none'
  }

  /**
   * Measures the time since the previous turn of the node's main loop, if a snapshot is in progress. Called at the end
   * of each turn.
   */
  measureGap(): void {
    if (this.#turnAt === null) return
    const now = this.#runtime.clock.now()
    this.#longestGapMs = Math.max(this.#longestGapMs, now - this.#turnAt)
    this.#turnAt = now
  }

  #isLong(blockedMs: number): boolean {
    return blockedMs >= BLOCKING_TIMEOUTS * this.#runtime.settings.electionTimeoutMs
  }

  #warn(heldMs: number): void {
    const { id: node, logger, stateMachine } = this.#runtime.options
    if (this.#isLong(this.#longestGapMs)) {
      const advice = stateMachine.stepHost.hasConcurrentState ? CONCURRENT_ADVICE : BLOCKED_ADVICE
      const fields = { node, blockedMs: Math.round(this.#longestGapMs), advice }
      reportProblem(logger, 'warn', fields, 'Event loop blocked during a snapshot')
    } else {
      const fields = { node, heldMs: Math.round(heldMs), advice: HELD_ADVICE }
      reportProblem(logger, 'warn', fields, 'Commands held during a snapshot')
    }
  }

  /**
   * Whether a voter's event loop may be blocked right now: it has answered no heartbeat since `dueAt`, but was heard
   * recently, or has had little time to answer a new leader.
   */
  #awaitsFollower(dueAt: number, now: number): boolean {
    const { state, settings } = this.#runtime
    const waitMs = blockAllowanceMs(settings)
    if (now - dueAt >= waitMs) return false
    return state.quorum.incoming.some((id) => {
      const progress = state.progress.get(id)
      if (progress === undefined) return false
      // A longer wait for a voter that is down would push this snapshot into another voter's slot.
      if (progress.contactAt === null) return now - state.quorumCheckSince < settings.electionTimeoutMs
      return progress.confirmedAt < dueAt && now - progress.contactAt < waitMs
    })
  }

  /**
   * Offers leadership once. The snapshot starts afterwards, whether or not another voter took over. Even a voter that is
   * short of space will do, because it might otherwise win an election in which calls fail.
   */
  #offerLeadership(): void {
    const { options, settings, state } = this.#runtime
    options.logger.info({ node: options.id }, 'Offering leadership before a snapshot that may block the event loop')
    this.#offer = 'pending'
    const timeoutMs = state.quorum.incoming.length * settings.electionTimeoutMs
    const onOver = (): void => {
      if (this.#offer === 'pending') this.#offer = 'over'
      this.#runtime.wake()
    }
    // Ignore the outcome here, because `Transfers` already logs an offer that was declined or abandoned.
    this.#transfers.offer(state.quorum.incoming, { signal: undefined, timeoutMs }).then(onOver, onOver)
  }
}
