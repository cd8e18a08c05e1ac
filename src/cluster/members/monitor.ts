// State shared by the modules of this folder: this process's view of the members, the target number of voters, and a
// way to wait for membership events.
import type { Configuration, Member } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import type { RaftStatus } from '../../node/reporting/status.js'
import type { Engine } from '../engine/engine.js'
import { type WaitOptions, Waiters } from '../engine/waiters.js'
import { BoundedMap } from '../../base/bounded-map.js'
import { type MemberTags, tagsOf } from '../../node/options/member-tags.js'
import { isExcluded } from '../state/excluded.js'
import { LeadershipBackoff } from './leadership-backoff.js'
import { Presence } from './presence.js'
import { requestedVoters } from './shrinking.js'
import { StallTracker } from './stall-tracker.js'
import { type MemberHealth, assessMembers, votersIn } from './member-health.js'

/**
 * Default target number of voters. With a target of three, a cluster that grows to five processes would still tolerate
 * only one failure instead of two.
 */
const DEFAULT_VOTERS = 5
/**
 * How many times per `aliveMs` the members' health is polled. Events alone aren't enough, because a silent member
 * becomes unhealthy just by time passing.
 */
const POLLS_PER_ALIVE = 10
/** Maximum number of members to track; far more than any real cluster has. */
const MAX_TRACKED = 1_024

export interface MembersView {
  readonly status: RaftStatus
  readonly memberHealth: readonly MemberHealth[]
  /** During joint consensus, the old voters, who also need a quorum. Otherwise empty. */
  readonly outgoing: readonly MemberHealth[]
  /** Target number of voters: an odd number. */
  readonly voterTarget: number
}

export class MemberMonitor {
  readonly engine: Engine
  /** This process's member tags. */
  readonly tags: MemberTags
  readonly presence: Presence
  readonly backoff: LeadershipBackoff
  readonly #stalls: StallTracker
  readonly #waiters: Waiters
  /** When each member was added, or when this process started if that is later. */
  readonly #knownSince = new BoundedMap<string, { readonly addedAt: number; readonly at: number }>(MAX_TRACKED)
  #changes = 0
  #leaderChangedAt = 0
  #committed: Configuration | null = null

  constructor(engine: Engine, tags: MemberTags) {
    const { node, state, clock } = engine
    this.engine = engine
    this.tags = tags
    this.#waiters = new Waiters(clock)
    this.presence = new Presence(state, clock, () => this.#onChange())
    this.backoff = new LeadershipBackoff(engine)
    this.#stalls = new StallTracker(engine, this.presence)
    node.on('configuration', (configuration) => {
      this.#committed = configuration
      this.#onChange()
    })
    node.on('leader', () => {
      this.#leaderChangedAt = clock.now()
      this.#onChange()
    })
  }

  /** How long this node has known the current leader, in ms; infinite while there is none. */
  get leaderKnownMs(): number {
    const { node, clock } = this.engine
    return node.status().leader === null ? Number.POSITIVE_INFINITY : clock.now() - this.#leaderChangedAt
  }

  /**
   * @param by - `log` uses only the heartbeats in the log, even on a leader: a newly elected leader doesn't know its
   * peers' progress yet
   */
  view(by: 'peers' | 'log' = 'peers'): MembersView {
    const { node, clock, state, aliveMs } = this.engine
    const status = node.status()
    this.#stalls.observe(status)
    const ledMs = node.isLeader ? clock.now() - this.#leaderChangedAt : 0
    const context = {
      status: by === 'log' ? { ...status, peers: [] } : status,
      presence: this.presence,
      aliveMs,
      ledMs,
      stalledMs: (id: string) => this.#stalls.stalledMs(id),
      isExcluded: (id: string) => isExcluded(state, id),
      knownMs: (member: Member) => this.#knownMs(member),
    }
    const { members, votersOutgoing } = status.configuration
    const memberHealth = assessMembers(members, context)
    const outgoing = assessMembers(votersOutgoing, context)
    const given = node.isLeader || status.leader === null ? this.tags.voters : tagsOf(status.leader)?.voters
    // Without an explicit `voters` option, the target is at least the current number of voters, so that no voter is
    // demoted.
    const usual = Math.max(DEFAULT_VOTERS, memberHealth.filter(({ votes }) => votes).length)
    const eligible = memberHealth.filter(({ votes, tags, isGone }) => votes || (tags?.votes === 'may' && !isGone))
    const target = Math.max(given ?? usual, requestedVoters(eligible))
    return { status, memberHealth, outgoing, voterTarget: target + 1 - (target % 2) }
  }

  /**
   * Returns whether a change of voters is in progress. Until its last entry is committed, other members may lack that
   * entry and need a quorum of the old voters to elect a leader.
   */
  isVoterChangePending({ configuration }: RaftStatus): boolean {
    const committed = this.#committed ?? configuration
    const isJoint = [configuration, committed].some(({ votersOutgoing }) => votersOutgoing.length > 0)
    return isJoint || votersIn(configuration).join() !== votersIn(committed).join()
  }

  /**
   * Resolves when a process registers or closes, when the members or the leader change, after the poll interval, or
   * when the signal aborts.
   */
  async nextChange(signal?: AbortSignal): Promise<void> {
    const before = this.#changes
    const wait = { what: 'a change of the members', timeoutMs: this.engine.aliveMs / POLLS_PER_ALIVE, signal }
    await this.#waiters.until(() => this.#changes !== before || undefined, wait).catch(() => {})
  }

  /**
   * Resolves once `holds` returns true. It is called again after each membership event.
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED
   */
  async until(holds: () => boolean, options: WaitOptions): Promise<void> {
    await this.#waiters.until(() => holds() || undefined, options)
  }

  /**
   * Requests a membership change and retries while the leader is busy: many processes may leave concurrently, but the
   * cluster makes one change at a time.
   */
  async changeWhile(isDue: () => boolean, ask: () => Promise<unknown>, signal?: AbortSignal): Promise<void> {
    while (isDue()) {
      try {
        await ask()
        return
      } catch (error) {
        // Another process's request cancels this change if it removes a voter that this change waits for.
        const isCancelled = isRaftError(error, 'RAFT_ABORTED') && signal?.aborted !== true
        if (!isBusy(error) && !isCancelled) throw error
        await this.nextChange(signal)
      }
    }
  }

  #knownMs({ id, addedAt = 0 }: Member): number {
    const now = this.engine.clock.now()
    const known = this.#knownSince.get(id)
    const at = known?.addedAt === addedAt ? known.at : now
    // Store the record on every call, even if unchanged, so that the size-limited map evicts former members before
    // current ones.
    this.#knownSince.set(id, { addedAt, at })
    return now - at
  }

  #onChange(): void {
    this.#changes += 1
    this.#waiters.changed()
  }
}

/** Returns whether a change was rejected only because another change or a leadership transfer is in progress. */
export function isBusy(error: unknown): boolean {
  return isRaftError(error, 'RAFT_CONFIGURATION_PENDING') || isRaftError(error, 'RAFT_TRANSFERRING')
}
