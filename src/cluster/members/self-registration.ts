// Maintains a process's own membership: rejoins if it was forgotten, keeps its marks current, and hands over its vote
// before it ends.
import { isRaftError, RaftError, textOf } from '../../errors.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { lastWordOf } from './health.js'
import { hasTags, tagsOf, withTags } from '../../node/rules/member-tags.js'
import { isBusy, type MembersView, type MemberMonitor } from './monitor.js'
import type { MemberHealth } from './member-health.js'

/** How long a process that closes waits for others to take its vote, ms: a machine that goes down can't be held up. */
const GOODBYE_MS = 2_000
/** The same for one that leaves for good, and wants to know that it is out. */
const LEAVE_MS = 5_000
/** How long the other voters have to show that they run, in `aliveMs`. */
const COUNT = 0.05

export class SelfRegistration {
  readonly #monitor: MemberMonitor
  /** Removed deliberately, not because it was silent. It then stays out until its next start. */
  #wasRemoved = false
  /** It had no vote when it began to close. */
  #wasSpare = false
  #lastHeardLeaderAt: number

  constructor(monitor: MemberMonitor) {
    this.#monitor = monitor
    const { clock, liveness, node } = monitor.engine
    this.#lastHeardLeaderAt = clock.now()
    liveness.closeSignal.addEventListener('abort', () => (this.#wasSpare = node.status().suffrage !== 'voter'))
  }

  /** Until the life of this process is over. */
  async keep(): Promise<void> {
    const { node, liveness, logger, aliveMs } = this.#monitor.engine
    while (!liveness.isClosed) {
      try {
        await this.#step(this.#monitor.view(), { signal: liveness.closeSignal, timeoutMs: aliveMs })
      } catch (error) {
        if (isRaftError(error, 'RAFT_STOPPED')) return
        logger.debug({ node: node.id, reason: textOf(error) }, 'This process could not see to its place yet')
      }
      await this.#monitor.nextChange(liveness.closeSignal)
    }
  }

  /** After the others were told that this process has closed. Never rejects. */
  async sayGoodbye(): Promise<void> {
    const { tags, engine, presence } = this.#monitor
    const { node, logger } = engine
    // The others could not be told, so they won't hear any more either.
    if (!presence.hasClosed(node.id)) return
    await this.#within(GOODBYE_MS, async (signal) => {
      if (tags.votes === 'diskless') await this.#remove(signal)
      else await this.#passVoteOn(signal)
      if (this.#wasSpare) await this.#giveSecondVoteBack(signal)
    }).catch((error: unknown) => logger.debug({ node: node.id, reason: textOf(error) }, 'Closing without a goodbye'))
    const lastWord = lastWordOf(node.id, await this.#countVoters())
    if (lastWord !== null) logger.warn({ node: node.id }, lastWord)
  }

  /** In place of the goodbye. Without a spare the vote goes, too. @throws RaftError if this process is still a member */
  async leave(): Promise<void> {
    await this.#within(GOODBYE_MS, (signal) => this.#passVoteOn(signal)).catch(() => {})
    await this.#within(LEAVE_MS, (signal) => this.#remove(signal)).catch((error: unknown) => {
      const { id } = this.#monitor.engine.node
      const why = isRaftError(error, 'RAFT_ABORTED') ? `the others did not answer within ${LEAVE_MS} ms` : textOf(error)
      const text = `'${id}' is closed, and may still be a member: ${why}. On another process, call node.removeMember('${id}')`
      throw new RaftError('RAFT_TIMEOUT', text, { outcome: 'unknown', cause: error })
    })
  }

  async #step({ status, seen, wanted }: MembersView, call: CallOptions): Promise<void> {
    const { tags, engine } = this.#monitor
    const { node, clock, liveness, aliveMs } = engine
    if (status.configuration.members.length === 0) return
    const own = status.configuration.members.find(({ id }) => id === node.id)
    // The leader forgets only those that hold nothing any more.
    this.#wasRemoved = own === undefined && (this.#wasRemoved || liveness.lease.isValid)
    if (status.quorumOk) this.#lastHeardLeaderAt = clock.now()
    // Nobody tells a process that it was forgotten while it was away. Asking is harmless if it is still a member.
    const mayBeForgotten = own === undefined || clock.now() - this.#lastHeardLeaderAt >= aliveMs / 10
    if (mayBeForgotten && !this.#wasRemoved) node.rejoin()
    if (own === undefined || !status.ready) return
    if (!hasTags(own, tags)) await node.updateMember(node.id, { metadata: withTags(tags, own.metadata) }, call)
    else if (own.suffrage === 'voter' && tags.votes !== 'may') await node.demote(node.id, call)
    else if (own.suffrage === 'learner' && tags.votes === 'may' && !isCaredFor(status)) {
      // An older release gives a vote only to a process that asks for one.
      if (seen.filter(({ votes }) => votes).length < wanted) await node.promote(node.id, call)
    }
  }

  /** Waits as long as this process votes and the leader has a better set of voters to go to. */
  async #passVoteOn(signal: AbortSignal): Promise<void> {
    const { engine, tags, presence } = this.#monitor
    const { rules } = engine
    const { status: first } = this.#monitor.view()
    // While a leader is elected no sign of life gets into the log, and a spare only seems to fall silent.
    const fit = new Set(this.#monitor.view('log').seen.flatMap(({ id, isHealthy }) => (isHealthy ? id : [])))
    const hopeful = (one: MemberHealth): MemberHealth =>
      fit.has(one.id) && presence.isAlive(one.id) ? { ...one, isResponsive: true, isHealthy: true } : one
    if (tags.votes !== 'may' || (first.leader !== null && !isCaredFor(first))) return
    // The leader may have given this spare a vote just before it heard of the close. That change precedes this entry in
    // the log.
    if (first.suffrage === 'learner') await engine.tick({ signal })
    while (!signal.aborted) {
      const { status, seen, wanted } = this.#monitor.view('log')
      const isChanging = this.#monitor.areVotesMoving(status)
      if (!isChanging && (status.suffrage !== 'voter' || rules.wantedVoters(seen.map(hopeful), wanted) === null)) return
      await this.#monitor.nextChange(signal)
    }
  }

  /** A process that was alone may have given this one a vote just before it heard of the close, and could write nothing without it. */
  async #giveSecondVoteBack(signal: AbortSignal): Promise<void> {
    const { node } = this.#monitor.engine
    const isOneOfTwo = (): boolean => {
      const voters = this.#monitor.view().seen.filter(({ votes }) => votes)
      return voters.length === 2 && voters.some(({ id }) => id === node.id)
    }
    await this.#change(isOneOfTwo, () => node.demote(node.id, { signal }), signal)
  }

  async #remove(signal: AbortSignal): Promise<void> {
    const { node } = this.#monitor.engine
    const isMember = (): boolean => node.status().suffrage !== 'none'
    await this.#change(isMember, () => node.removeMember(node.id, { signal }), signal)
  }

  /** The members, or none without a majority. A follower would notice a killed voter too late, so it asks how many have its last entry. */
  async #countVoters(): Promise<readonly MemberHealth[]> {
    const { engine, presence } = this.#monitor
    const { node, aliveMs } = engine
    const { status, seen } = this.#monitor.view()
    if (!status.quorumOk || status.suffrage !== 'voter') return []
    const voters = seen.filter(({ votes }) => votes)
    const others = voters.filter(({ id, isResponsive }) => isResponsive && id !== node.id)
    const majority = Math.floor(voters.length / 2) + 1
    if (others.length < majority) return seen
    const counting = node.replicas(status.lastApplied, majority + 1, { timeoutMs: aliveMs * COUNT })
    const count = await counting.catch(() => majority + 1)
    if (count !== majority) return seen
    const byAge = others.toSorted((one, other) => presence.silentMs(one.id) - presence.silentMs(other.id))
    const down = byAge.slice(count - 1)
    return seen.map((one) => (down.includes(one) ? { ...one, isResponsive: false } : one))
  }

  /** Many processes may go at once, and the cluster makes one change at a time. */
  async #change(isDue: () => boolean, ask: () => Promise<unknown>, signal: AbortSignal): Promise<void> {
    while (isDue()) {
      try {
        await ask()
        return
      } catch (error) {
        if (!isBusy(error)) throw error
        await this.#monitor.nextChange(signal)
      }
    }
  }

  async #within(ms: number, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { clock } = this.#monitor.engine
    const time = new AbortController()
    const timer = clock.schedule(clock.now() + ms, () => time.abort(new Error(`it took more than ${ms} ms`)))
    try {
      await work(time.signal)
    } finally {
      timer.cancel()
    }
  }
}

/** Whether the leader runs a release that manages the votes. */
function isCaredFor({ leader }: MembersView['status']): boolean {
  return tagsOf(leader) !== null
}
