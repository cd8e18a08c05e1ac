// The entry point of this folder: the members of a cluster manage their own membership. `RaftNode` alone changes
// nobody's vote, because there an operator may know more.
import { RaftError } from '../../errors.js'
import type { Engine } from '../engine/engine.js'
import type { Health } from '../types.js'
import { Autopilot } from './autopilot.js'
import { healthOf, named } from './health.js'
import type { MemberTags } from '../../node/rules/member-tags.js'
import { MemberMonitor } from './monitor.js'
import { SelfRegistration } from './self-registration.js'
import { failureTolerance } from '../../node/rules/failure-tolerance.js'

/** Create it before the node starts, so that it sees every entry. */
export class Members {
  readonly #monitor: MemberMonitor
  readonly #place: SelfRegistration
  #hasBeenSafe = false

  /** @param founders - how many the option `members` has */
  constructor(engine: Engine, tags: MemberTags = { votes: 'may' }, founders = 0) {
    this.#monitor = new MemberMonitor(engine, tags, founders)
    this.#place = new SelfRegistration(this.#monitor)
  }

  /**
   * Call after the node has started. Management continues while the process closes: it may have to give its own vote
   * away.
   */
  begin(): void {
    this.#monitor.engine.node.onLeadership(({ signal }) => new Autopilot(this.#monitor, signal).run())
    void this.#place.keep()
  }

  health(): Health {
    const { tags, engine, presence } = this.#monitor
    const look = this.#monitor.view()
    const { status, wanted } = look
    const isInside = presence.isAlive(status.id)
    const health = healthOf(look, isInside)
    // It stays so. If readiness fell with each loss, one dead process would take all the others out of their service.
    const isSafe = health.bears > 0 || health.voters < 3 || tags.votes !== 'may'
    this.#hasBeenSafe ||= status.ready && status.quorumOk && isInside && isSafe
    // By its signs of life, which outlast a change of the leader.
    return { ...health, wanted, ready: this.#hasBeenSafe && engine.liveness.lease.isValid }
  }

  /** @throws RaftError if the others could not continue without this process */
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
        : `the others would have no majority while ${named(down)} ${down.length === 1 ? 'is' : 'are'} down`
    const start = down.length === 0 ? 'another process with a directory' : named(down, ' or ')
    const text = `'${status.id}' can't leave: ${why}. Start ${start} first, or close without leave`
    throw new RaftError('RAFT_INVALID_CONFIGURATION', text)
  }

  /** After the engine has closed, and before the node stops. @throws RaftError if this process was to leave, and is still a member */
  close(leaves: boolean): Promise<void> {
    return leaves ? this.#place.leave() : this.#place.sayGoodbye()
  }
}
