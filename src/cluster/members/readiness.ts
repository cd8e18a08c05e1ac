// Decides when a starting process becomes ready: once a rolling deployment may safely stop the next one.
import type { CurrentHealth } from '../deprecated.js'
import { GONE } from './member-health.js'
import type { MemberMonitor, MembersView } from './monitor.js'

type Counts = Pick<CurrentHealth, 'faultTolerance' | 'voters'>

export class Readiness {
  readonly #monitor: MemberMonitor
  #hasBeenSafe = false
  /** When this process first found that only its vote was missing. */
  #awaitsVoteSince: number | null = null

  constructor(monitor: MemberMonitor) {
    this.#monitor = monitor
  }

  isReady(membersView: MembersView, counts: Counts): boolean {
    // Once the cluster has been fault-tolerant, this condition stays true. If it were reset by each failure, one dead
    // process would make all other processes fail their readiness probes.
    this.#hasBeenSafe ||= this.#isSafe(membersView, counts)
    // Readiness also requires this process's lease, which heartbeats renew and which, unlike the node's status, stays
    // valid during a leader change.
    return this.#hasBeenSafe && this.#monitor.engine.liveness.lease.isValid
  }

  #isSafe(membersView: MembersView, { faultTolerance, voters }: Counts): boolean {
    const { tags, presence, engine } = this.#monitor
    const { status, wanted } = membersView
    if (!status.ready || !status.quorumOk || !presence.isAlive(status.id)) return false
    if (tags.votes !== 'may') return true
    if (faultTolerance <= 0 && voters >= 3) return false
    if (status.suffrage !== 'voter' && voters < Math.min(3, wanted)) return false
    if (!this.#monitor.isVoterChangePending(status) && !this.#isDueVote(membersView)) return true
    // The leader knows more about the other members and may never make the change that this process expects. Limit the
    // wait, so that it can't block a rollout.
    this.#awaitsVoteSince ??= engine.clock.now()
    return engine.clock.now() - this.#awaitsVoteSince >= GONE * engine.aliveMs
  }

  #isDueVote({ status, seen, wanted }: MembersView): boolean {
    if (status.suffrage === 'voter') return false
    return this.#monitor.engine.rules.wantedVoters(seen, wanted)?.includes(status.id) === true
  }
}
