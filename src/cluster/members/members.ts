// Entry point for automatic membership management, in which the members themselves decide who votes. A plain `RaftNode`
// never promotes or demotes members by itself; it leaves that to an operator.
import { RaftError } from '../../errors.js'
import type { Engine } from '../engine/engine.js'
import type { CurrentHealth } from '../deprecated.js'
import { Autopilot } from './autopilot.js'
import { healthOf, quoteIds } from './health.js'
import type { MemberTags } from '../../node/rules/member-tags.js'
import { MemberMonitor } from './monitor.js'
import { SelfRegistration } from './self-registration.js'
import { failureTolerance } from '../../node/rules/failure-tolerance.js'

/**
 * Manages the cluster's membership for this process. Create it before the node starts, so that it sees every log entry.
 */
export class Members {
  readonly #monitor: MemberMonitor
  readonly #registration: SelfRegistration
  #hasBeenSafe = false

  /** @param initialMemberCount - the number of initial members in the `members` option */
  constructor(engine: Engine, tags: MemberTags = { votes: 'may' }, initialMemberCount = 0) {
    this.#monitor = new MemberMonitor(engine, tags, initialMemberCount)
    this.#registration = new SelfRegistration(this.#monitor)
  }

  /**
   * Starts membership management. Call it after the node has started. It keeps running while the process closes,
   * because the process may have to give up its own vote.
   */
  begin(): void {
    this.#monitor.engine.node.onLeadership(({ signal }) => new Autopilot(this.#monitor, signal).run())
    void this.#registration.keep()
  }

  health(): CurrentHealth {
    const { tags, engine, presence } = this.#monitor
    const membersView = this.#monitor.view()
    const { status, wanted } = membersView
    const isInside = presence.isAlive(status.id)
    const health = healthOf(membersView, isInside)
    // Once the cluster has been fault-tolerant, this readiness condition stays true. If it were reset by each failure,
    // one dead process would make all other processes fail their readiness probes.
    const isSafe = health.faultTolerance > 0 || health.voters < 3 || tags.votes !== 'may'
    this.#hasBeenSafe ||= status.ready && status.quorumOk && isInside && isSafe
    // Readiness also requires this process's lease, which heartbeats renew and which, unlike the node's status, stays
    // valid during a leader change.
    return { ...health, wanted, ready: this.#hasBeenSafe && engine.liveness.lease.isValid }
  }

  /** @throws RaftError if the cluster could not continue without this process */
  checkLeave(): void {
    const { status, seen } = this.#monitor.view()
    const others = seen.filter(({ id }) => id !== status.id)
    const voters = others.filter(({ votes }) => votes)
    const hasSpare = others.some(({ votes, tags, isResponsive }) => !votes && tags?.votes === 'may' && isResponsive)
    if (status.suffrage !== 'voter' || hasSpare || failureTolerance(voters, ({ isResponsive }) => isResponsive) >= 0)
      return
    const down = voters.filter(({ isResponsive }) => !isResponsive).map(({ id }) => id)
    const why =
      voters.length === 0
        ? 'it is the last voter'
        : `the others would have no majority while ${quoteIds(down)} ${down.length === 1 ? 'is' : 'are'} down`
    const start = down.length === 0 ? 'another process with a directory' : quoteIds(down, ' or ')
    const text = `'${status.id}' can't leave: ${why}. Start ${start} first, or close without leave`
    throw new RaftError('RAFT_INVALID_CONFIGURATION', text)
  }

  /**
   * Hands over this process's vote, or leaves the cluster. Call it after the engine has closed and before the node
   * stops.
   * @throws RaftError if this process was supposed to leave and is still a member
   */
  close(leaves: boolean): Promise<void> {
    return leaves ? this.#registration.leave() : this.#registration.closeGracefully()
  }
}
