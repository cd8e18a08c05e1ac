// Entry point for automatic membership management, in which the members themselves decide who votes. A plain `RaftNode`
// never promotes or demotes members by itself; it leaves that to an operator.
import { RaftError } from '../../errors.js'
import type { Engine } from '../engine/engine.js'
import type { CurrentHealth } from '../deprecated.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { excludedIds } from '../state/excluded.js'
import { Autopilot } from './autopilot.js'
import { exclude, readmit } from './exclusion.js'
import { Readiness } from './readiness.js'
import { fewVotersWarning, healthOf, quoteIds, withStuckTasks } from './health.js'
import type { MemberTags } from '../../node/options/member-tags.js'
import { votersIn } from './member-health.js'
import { MemberMonitor } from './monitor.js'
import { SelfRegistration } from './self-registration.js'
import { MIN_VOTERS } from './shrinking.js'
import { failureTolerance } from '../../node/reporting/failure-tolerance.js'

/**
 * Default timeout of `exclude`, in multiples of `aliveMs`: long enough for the leader to remove a member that doesn't
 * respond.
 */
const EXCLUSION_TIMEOUT = 3

/**
 * Manages the cluster's membership for this process. Create it before the node starts, so that it sees every log entry.
 */
export class Members {
  readonly #monitor: MemberMonitor
  readonly #registration: SelfRegistration
  readonly #readiness: Readiness

  constructor(engine: Engine, tags: MemberTags = { votes: 'may' }) {
    this.#monitor = new MemberMonitor(engine, tags)
    this.#registration = new SelfRegistration(this.#monitor)
    this.#readiness = new Readiness(this.#monitor)
  }

  /**
   * Starts membership management. Call it after the node has started. It keeps running while the process closes,
   * because the process may have to give up its own vote.
   */
  begin(): void {
    this.#monitor.engine.node.onLeadership(({ signal }) => new Autopilot(this.#monitor, signal).run())
    this.#warnOfFewVoters()
    void this.#registration.keep()
    void this.#readiness.confirmVoters()
  }

  health(): CurrentHealth {
    const { engine, presence } = this.#monitor
    const { isStalled, isExcluded } = engine.liveness
    const membersView = this.#monitor.view()
    const health = healthOf(membersView, { presence, isStalled, isExcluded })
    const excluded = excludedIds(engine.state)
    const ready = this.#readiness.isReady(membersView, health)
    const current = { ...health, ...(excluded.length > 0 && { excluded }), wanted: membersView.voterTarget, ready }
    return withStuckTasks(current, engine.overruns)
  }

  /** @throws RaftError if the cluster could not continue without this process */
  checkLeave(): void {
    const { id } = this.#monitor.engine.node
    const problem = this.#problemWithout(id)
    if (problem !== null) {
      throw new RaftError('RAFT_INVALID_CONFIGURATION', `'${id}' can't leave: ${problem}, or close without leave`)
    }
  }

  /** See `Cluster.exclude`. */
  async exclude(id: string, options: CallOptions): Promise<void> {
    const { engine } = this.#monitor
    const left = engine.deadline({ ...options, timeoutMs: options.timeoutMs ?? EXCLUSION_TIMEOUT * engine.aliveMs })
    // Catch up first: a process that has just started doesn't know yet which members are alive.
    await engine.liveness.registered(left())
    await engine.node.read(() => undefined, left())
    await exclude(this.#monitor, id, left, () => {
      const problem = this.#problemWithout(id)
      if (problem !== null) throw new RaftError('RAFT_INVALID_CONFIGURATION', `'${id}' can't be excluded: ${problem}`)
    })
  }

  /** See `Cluster.readmit`. */
  readmit(id: string, options: CallOptions): Promise<void> {
    return readmit(this.#monitor, id, this.#monitor.engine.deadline(options))
  }

  /**
   * Hands over this process's vote, or leaves the cluster. Call it after the engine has closed and before the node
   * stops.
   * @throws RaftError if this process was supposed to leave and is still a member
   */
  close(leaves: boolean): Promise<void> {
    return leaves ? this.#registration.leave() : this.#registration.closeGracefully()
  }

  /**
   * Logs a warning whenever a configuration change leaves fewer than three voters, whichever node requested the change.
   */
  #warnOfFewVoters(): void {
    const { node, logger, liveness } = this.#monitor.engine
    let before = votersIn(node.status().configuration)
    node.on('configuration', () => {
      const voters = votersIn(node.status().configuration)
      // Don't warn while this process is catching up, because it then replays configuration changes that may have been
      // undone.
      const isCurrent = node.isLeader || liveness.lease.isValid
      if (isCurrent && voters.length < Math.min(before.length, MIN_VOTERS)) {
        logger.warn({ node: node.id, voters: voters.join(), before: before.join() }, fewVotersWarning(voters))
      }
      before = voters
    })
  }

  /** Returns why the cluster couldn't continue without this member, and how to fix that; null if it could continue. */
  #problemWithout(id: string): string | null {
    const { memberHealth, voterTarget } = this.#monitor.view()
    const others = memberHealth.filter((one) => one.id !== id && !one.isExcluded)
    const voters = others.filter(({ votes }) => votes)
    const isVoter = memberHealth.some((one) => one.id === id && one.votes)
    const spares = others.filter(({ votes, tags, isResponsive }) => !votes && tags?.votes === 'may' && isResponsive)
    // A member with `leadership: 'avoid'` (a tiebreaker) can't replace the last voter, unless the option `voters` is 1.
    const hasSpare = spares.some(({ tags }) => voters.length > 0 || voterTarget === 1 || tags?.leadership !== 'avoid')
    if (!isVoter || hasSpare || failureTolerance(voters, ({ isResponsive }) => isResponsive) >= 0) return null
    if (voters.length === 0) return 'it is the last voter. Start another process with a directory first'
    const down = voters.filter(({ isResponsive }) => !isResponsive).map((voter) => voter.id)
    const why = `the others would have no majority while ${quoteIds(down)} ${down.length === 1 ? 'is' : 'are'} down`
    return `${why}. Start ${quoteIds(down, ' or ')} first`
  }
}
