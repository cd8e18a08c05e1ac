// What the modules of this folder share: the members as this process sees them, how many should vote, and a way to wait
// for news of them.
import type { Configuration } from '../../core/types.js'
import { isRaftError } from '../../errors.js'
import type { RaftStatus } from '../../node/driver/status.js'
import type { Engine } from '../engine/engine.js'
import { Waiters } from '../engine/waiters.js'
import { type MemberTags, tagsOf } from '../../node/rules/member-tags.js'
import { Presence } from './presence.js'
import { type MemberHealth, seenBy, votersIn } from './member-health.js'

/** With three, a cluster that was scaled to five would tolerate one failure instead of two. */
const DEFAULT_VOTERS = 5
/** Time alone also changes the view: number of checks per `aliveMs`. */
const LOOKS = 10

export interface MembersView {
  readonly status: RaftStatus
  readonly seen: readonly MemberHealth[]
  /** While votes move, the voters from before: they need a majority too. Else empty. */
  readonly outgoing: readonly MemberHealth[]
  /** How many votes there should be, by the options of the leader. */
  readonly wanted: number
}

export class MemberMonitor {
  readonly engine: Engine
  /** Those of this process. */
  readonly tags: MemberTags
  readonly presence: Presence
  readonly #founders: number
  readonly #waits: Waiters
  #changes = 0
  #leadsSince = 0
  #committed: Configuration | null = null

  /** @param founders - how many the option `members` has */
  constructor(engine: Engine, tags: MemberTags, founders: number) {
    const { node, state, clock } = engine
    this.engine = engine
    this.tags = tags
    this.#founders = founders
    this.#waits = new Waiters(clock)
    this.presence = new Presence(state, clock, () => this.#onChange())
    node.on('configuration', (configuration) => {
      this.#committed = configuration
      this.#onChange()
    })
    node.on('leader', () => {
      this.#leadsSince = clock.now()
      this.#onChange()
    })
  }

  /** @param by - `log` on a leader, too: one that was elected a moment ago has not heard how far its peers are */
  view(by: 'peers' | 'log' = 'peers'): MembersView {
    const { node, clock, aliveMs } = this.engine
    const status = node.status()
    const ledMs = node.isLeader ? clock.now() - this.#leadsSince : 0
    const sight = { status: by === 'log' ? { ...status, peers: [] } : status, presence: this.presence, aliveMs, ledMs }
    const { members, votersOutgoing } = status.configuration
    const [seen, outgoing] = [seenBy(members, sight), seenBy(votersOutgoing, sight)]
    const given = node.isLeader || status.leader === null ? this.tags.voters : tagsOf(status.leader)?.voters
    // Unless somebody names a number, no voter loses its vote to it.
    const usual = Math.max(DEFAULT_VOTERS, this.#founders, seen.filter(({ votes }) => votes).length)
    return { status, seen, outgoing, wanted: given ?? usual + 1 - (usual % 2) }
  }

  /** Until the last entry of a change is committed, others may lack it, and need a majority of the old voters to elect a leader. */
  areVotesMoving({ configuration }: RaftStatus): boolean {
    const committed = this.#committed ?? configuration
    const isJoint = [configuration, committed].some(({ votersOutgoing }) => votersOutgoing.length > 0)
    return isJoint || votersIn(configuration).join() !== votersIn(committed).join()
  }

  /** Resolves when a process has come or closed, or members or leader have changed; else after a while, or when the signal aborts. */
  async nextChange(signal: AbortSignal): Promise<void> {
    const before = this.#changes
    const wait = { what: 'news of the members', timeoutMs: this.engine.aliveMs / LOOKS, signal }
    await this.#waits.until(() => this.#changes !== before || undefined, wait).catch(() => {})
  }

  #onChange(): void {
    this.#changes += 1
    this.#waits.changed()
  }
}

/** Whether a change was refused only because the leader is busy with another one, or with a hand-over. */
export function isBusy(error: unknown): boolean {
  return isRaftError(error, 'RAFT_CONFIGURATION_PENDING') || isRaftError(error, 'RAFT_TRANSFERRING')
}
