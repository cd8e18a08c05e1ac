// Limits the damage of a state machine whose snapshots block the event loop for about an election timeout or longer.
// Voters then take turns, so that a quorum keeps running, and a leader transfers leadership first, so that no call is
// lost in an election. Every wait here is bounded: a snapshot is delayed, never prevented.
import { heardAt } from '../../core/progress.js'
import type { NodeId } from '../../core/types.js'
import type { Transfers } from '../calls/transfers.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** A gap of this many election timeouts between two turns counts as blocking. An idle node's gaps are at most 0.5. */
const BLOCKING_TIMEOUTS = 0.75
/** Length of one voter's time slot: the default timeout of a call, in ms, or five election timeouts if that is longer. */
const SLOT = { ms: 5_000, timeouts: 5 }
/** The part of its slot in which a voter may start a snapshot. The rest is for finishing it. */
const START_SHARE = 0.2

/** The last contact with a follower, and the incarnation that it came from. */
interface Contact {
  readonly at: number
  readonly boot: number
}

export class BlockingSnapshots {
  readonly #runtime: NodeRuntime
  readonly #transfers: Pick<Transfers, 'offer'>
  /** Whether this node's last snapshot blocked; null until it has taken one since it started. */
  #hasBlocked: boolean | null = null
  /** Whether this node, as the leader, saw a follower pause when that follower may have been taking a snapshot. */
  #hasSeenPause = false
  readonly #contacts = new Map<NodeId, Contact>()
  /** Time of the last turn of the snapshot in progress; null if none is in progress. */
  #turnAt: number | null = null
  #longestGapMs = 0
  /** When the next snapshot was first found to be due; null until then. */
  #dueAt: number | null = null
  #offer: 'none' | 'pending' | 'over' = 'none'

  constructor(runtime: NodeRuntime, transfers: Pick<Transfers, 'offer'>) {
    this.#runtime = runtime
    this.#transfers = transfers
  }

  /** Whether this node is the leader, and doesn't know yet whether its snapshots block. */
  get isUntriedLeader(): boolean {
    return this.#hasBlocked === null && this.#runtime.state.role === 'leader'
  }

  /** Whether this node is the leader, and expects its next snapshot to block. */
  get isBlockingLeader(): boolean {
    return (this.#hasBlocked ?? this.#hasSeenPause) && this.#runtime.state.role === 'leader'
  }

  /**
   * Returns whether the snapshot that is due may start now. If not, ask again in each turn.
   * @param canWait - whether the policy leaves time to wait for this node's turn
   */
  mayBegin(canWait: boolean): boolean {
    if (this.#offer !== 'none') return this.#offer === 'over'
    const { state, clock } = this.#runtime
    // With fewer than three voters, there is no quorum without this node, whichever node leads.
    if (state.quorum.incoming.length < 3) return true
    const now = clock.now()
    this.#dueAt ??= now
    // If the leader blocked while a follower is blocked, its successor would have no quorum.
    const checksFollowers = (this.#hasBlocked ?? (this.#hasSeenPause || canWait)) && state.role === 'leader'
    if (checksFollowers && this.#awaitsFollower(this.#dueAt, now)) return false
    if (!(this.#hasBlocked ?? this.#hasSeenPause)) return true
    // The deadline covers a wall clock that is set back, or a slot that this node missed.
    const isOverdue = now - this.#dueAt >= (state.quorum.incoming.length + 1) * this.#slotMs
    if (canWait && !isOverdue && !this.#isOwnSlot()) return false
    if (state.role !== 'leader' || !this.#hasQuorumWithoutSelf(now)) return true
    this.#offerLeadership()
    return false
  }

  /** Called just before the state machine is asked for a snapshot. */
  began(now: number): void {
    this.#turnAt = now
    this.#longestGapMs = 0
    this.reset()
  }

  /** Called when the snapshot in progress is durable or has failed. */
  ended(isComplete: boolean): void {
    this.#measureGap()
    this.#turnAt = null
    const hasBlocked = this.#longestGapMs >= BLOCKING_TIMEOUTS * this.#runtime.settings.electionTimeoutMs
    if (hasBlocked && this.#hasBlocked !== true) {
      const { id: node, logger } = this.#runtime.options
      logger.warn({ node, blockedMs: Math.round(this.#longestGapMs) }, 'Event loop blocked during a snapshot')
    }
    if (hasBlocked || isComplete) this.#hasBlocked = hasBlocked
  }

  /** Drops the preparations for a snapshot that has begun or is no longer due. */
  reset(): void {
    this.#dueAt = null
    this.#offer = 'none'
  }

  /** @param mayFollowersSnapshot - whether a follower could have reached its threshold by now */
  endTurn(mayFollowersSnapshot: boolean): void {
    this.#measureGap()
    if (mayFollowersSnapshot && this.isUntriedLeader) this.#watchFollowers()
    else if (this.#contacts.size > 0) this.#contacts.clear()
  }

  get #slotMs(): number {
    return Math.max(SLOT.ms, SLOT.timeouts * this.#runtime.settings.electionTimeoutMs)
  }

  #measureGap(): void {
    if (this.#turnAt === null) return
    const now = this.#runtime.clock.now()
    this.#longestGapMs = Math.max(this.#longestGapMs, now - this.#turnAt)
    this.#turnAt = now
  }

  /** Detects a voter that responds again, without having restarted, after an election timeout of silence. */
  #watchFollowers(): void {
    const { state, settings } = this.#runtime
    for (const id of state.quorum.incoming) {
      const progress = state.progress.get(id)
      const last = this.#contacts.get(id)
      if (progress === undefined || progress.contactAt === last?.at) continue
      const { contactAt: at, peerBoot: boot } = progress
      if (at === null) continue
      // `quorumCheckSince` excludes this node's own pauses, and the time before its term.
      const silentMs = at - Math.max(last?.at ?? at, state.quorumCheckSince)
      if (boot === last?.boot && silentMs >= settings.electionTimeoutMs) this.#hasSeenPause = true
      this.#contacts.set(id, { at, boot })
    }
  }

  /** Whether a voter may be blocked right now: it was heard recently, but has answered no heartbeat since `dueAt`. */
  #awaitsFollower(dueAt: number, now: number): boolean {
    const { state } = this.#runtime
    if (now - dueAt >= this.#slotMs) return false
    this.#watchFollowers()
    return state.quorum.incoming.some((id) => {
      const progress = state.progress.get(id)
      if (progress === undefined || progress.contactAt === null) return false
      return progress.confirmedAt < dueAt && now - progress.contactAt < this.#slotMs
    })
  }

  /** Slots follow the wall clock, which needs no messages. Clocks that disagree only make snapshots overlap. */
  #isOwnSlot(): boolean {
    const { state, clock, options } = this.#runtime
    const voters = state.quorum.incoming.toSorted()
    const rank = voters.indexOf(options.id)
    const position = (clock.wallTime() / this.#slotMs) % voters.length
    return rank < 0 || (position >= rank && position < rank + START_SHARE)
  }

  #hasQuorumWithoutSelf(now: number): boolean {
    const { state, options, settings } = this.#runtime
    const heard = state.quorum.incoming.filter(
      (id) => id !== options.id && now - heardAt(state, state.progress.get(id)) < settings.electionTimeoutMs,
    )
    return 2 * heard.length > state.quorum.incoming.length
  }

  /** Offers leadership once. The snapshot starts afterwards, whether or not another voter took over. */
  #offerLeadership(): void {
    const { options, settings, state } = this.#runtime
    options.logger.info({ node: options.id }, 'Offering leadership before a snapshot that may block the event loop')
    this.#offer = 'pending'
    const timeoutMs = state.quorum.incoming.length * settings.electionTimeoutMs
    const onOver = (): void => {
      if (this.#offer === 'pending') this.#offer = 'over'
      this.#runtime.wake()
    }
    // `Transfers` logs an offer that was declined or abandoned.
    this.#transfers.offer(null, { signal: undefined, timeoutMs }).then(onOver, onOver)
  }
}
