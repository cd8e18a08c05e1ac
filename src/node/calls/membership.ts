// Membership change calls. Each resolves when its configuration is committed, or rejects with the reason why it can't
// be. The core processes one change at a time and forwards it to the leader; this file turns the outcomes into
// promises. A call is retried after a leader change, which is safe because it specifies a target state and is therefore
// idempotent.
import { inCurrentContext } from '../../base/async-context.js'
import { awaitedMembers } from '../../core/awaited-members.js'
import { CATCH_UP_ROUNDS, SILENT_TIMEOUTS } from '../../core/membership.js'
import { LAST_JOIN_NUMBER } from '../../core/membership-calls.js'
import type { MembershipChange } from '../../core/membership-change.js'
import type { ChangeOutcome } from '../../core/output.js'
import { isResponsive } from '../../core/progress.js'
import { isVoter } from '../../core/quorum.js'
import type { Configuration, LogIndex, NodeId } from '../../core/types.js'
import { findMember } from '../../core/configuration.js'
import { RaftError } from '../../base/errors.js'
import type { Timer } from '../../interfaces/clock.js'
import type { ResolvedMembershipOptions } from '../options/call-options.js'
import type { Span } from '../options/spans.js'
import { reportError, reportMistake } from '../platform/fallback-logger.js'
import type { EndReason } from '../rules/node-rules.js'
import { earlyEnd, endText, PendingCall, type PendingCalls } from './pending-call.js'
import type { ChangeEndReason, ChangeRefusal } from '../../core/messages.js'
import type { CallsRuntime, RefusedHello } from '../runtime/runtime.js'

/** Maximum number of pending calls. The core makes one change at a time, and refuses the others. */
const MAX_PENDING_CHANGES = 1_024

interface CallParts {
  readonly change: MembershipChange
  readonly onProgress: ResolvedMembershipOptions['onProgress']
  readonly force: boolean
  /** Index of the newest configuration that this node knew when the call was made. */
  readonly madeAt: LogIndex
  readonly release: (call: ChangeCall) => void
  /** Returns why no leader answers; empty while one does. */
  readonly whyUnanswered: () => string
}

class ChangeCall extends PendingCall<Configuration> {
  readonly parts: CallParts
  /** Id of the last event submitted to the core for this call. */
  id = 0
  retry: Timer | undefined
  /** The lagging voter whose progress the leader reported last; null if none. */
  awaitedVoter: NodeId | null = null

  constructor(calls: PendingCalls, options: ResolvedMembershipOptions, parts: CallParts, span: Span | null) {
    super(calls, options, span)
    this.parts = parts
  }

  override endError(reason: EndReason, cause: unknown): RaftError {
    const { code, how } = earlyEnd(reason)
    const why = this.parts.whyUnanswered()
    // The outcome is unknown without a leader too, because an earlier one may have appended the change.
    const fate =
      why === ''
        ? 'while the membership was being changed: it may still change, see status().configuration, or ask again'
        : `while no leader was found, which a membership change needs; if an earlier leader began it, it may still take effect${why}`
    return new RaftError(code, endText(`${how} ${fate}`, reason, cause), { outcome: 'unknown', cause })
  }

  protected override onSettled(): void {
    this.retry?.cancel()
    this.parts.release(this)
  }
}

export class Membership {
  readonly #runtime: CallsRuntime
  readonly #calls: PendingCalls
  readonly #open = new Map<number, ChangeCall>()
  #waiting = 0
  #lastId: number

  constructor(runtime: CallsRuntime, calls: PendingCalls) {
    this.#runtime = runtime
    this.#calls = calls
    // A joining node uses the request ids up to `LAST_JOIN_NUMBER` for its join requests, so start above them.
    this.#lastId = runtime.options.join.length === 0 ? 0 : LAST_JOIN_NUMBER
  }

  /** Whether no call is pending, including calls waiting to be retried with the next leader. */
  get isIdle(): boolean {
    return this.#open.size + this.#waiting === 0
  }

  /** Resolves with the configuration that was committed. @throws RaftError when too many calls are pending */
  change(change: MembershipChange, options: ResolvedMembershipOptions): Promise<Configuration> {
    if (this.#open.size + this.#waiting >= MAX_PENDING_CHANGES) throw this.#refusalError('pending', '')
    this.#checkStores(change)
    this.#checkAddresses(change)
    const { force } = options
    const onProgress = options.onProgress && inCurrentContext(options.onProgress)
    const { spans } = this.#runtime.options
    const madeAt = this.#runtime.state.log.configurations.at(-1)?.index ?? 0
    const release = (call: ChangeCall) => this.#release(call)
    const whyUnanswered = () => this.#calls.whyUnanswered(this.#runtime.state.leaderId === null)
    const members = change.members.map(({ id }) => id).join(',')
    const span = spans?.begin('raft.membership', { 'raft.change': change.type, 'raft.members': members }) ?? null
    const call = new ChangeCall(
      this.#calls,
      options,
      { change, onProgress, force, madeAt, release, whyUnanswered },
      span,
    )
    this.#submit(call)
    return call.promise
  }

  /** Returns a fresh id for a request from this node to the leader. */
  nextNumber(): number {
    this.#lastId += 1
    return this.#lastId
  }

  onOutcome(outcome: ChangeOutcome): void {
    const call = this.#open.get(outcome.id)
    if (call === undefined) return
    if (outcome.type === 'progress') {
      this.#onProgress(call, outcome)
      return
    }
    this.#open.delete(outcome.id)
    if (outcome.type === 'done') {
      this.#warnIfNoneRemoved(call.parts, outcome)
      call.resolve(structuredClone(outcome.configuration))
    } else if (outcome.type === 'retry') this.#retryLater(call)
    else if (outcome.type === 'refused') call.reject(this.#refusalError(outcome.reason, outcome.problem))
    else if (outcome.reason === 'steppedDown') this.#retryLater(call)
    else call.reject(this.#endError(call, outcome.reason, outcome))
  }

  #submit(call: ChangeCall): void {
    call.id = this.nextNumber()
    this.#open.set(call.id, call)
    const { change, force } = call.parts
    this.#runtime.push({ type: 'changeMembership', id: call.id, change, force })
  }

  /**
   * Rejects adding or promoting a member that now has a different store, as happens when it loses its disk and starts
   * from scratch. If we answered "already a member", its operator would wait forever.
   */
  #checkStores({ type, members }: MembershipChange): void {
    const { state, configuration } = this.#runtime
    if (state.role !== 'leader' || (type !== 'add' && type !== 'promote')) return
    for (const { id } of members) {
      const storeId = findMember(configuration, id)?.storeId
      const refusal = this.#refusedHandshakeOf(id)
      if (storeId === undefined || refusal === null || refusal.storeId === storeId) continue
      // The real member is responding, so the refused node is a different one configured with the same id.
      if (this.#isResponsive(id)) continue
      throw new RaftError(
        'RAFT_IDENTITY',
        `'${id}' is already a member with store '${storeId}', and now comes with store '${refusal.storeId}': ` +
          `remove '${id}' first, then add it again`,
        { cause: refusal.error },
      )
    }
  }

  /**
   * Rejects adding a member at the address of a responsive member, where the new one would never be reached. The
   * address of an unresponsive member is allowed: that member may be gone permanently, and the new one may be its
   * replacement.
   */
  #checkAddresses({ type, members }: MembershipChange): void {
    const { configuration, options } = this.#runtime
    // If the transport doesn't validate addresses, they may be meaningless to it.
    if (type !== 'add' || options.transport.addressProblem === undefined) return
    for (const { id, address } of members) {
      if (findMember(configuration, id) !== null) continue
      const owner = configuration?.members.find((member) => member.address === address && this.#isResponsive(member.id))
      if (owner === undefined) continue
      throw new RaftError(
        'RAFT_INVALID_CONFIGURATION',
        `'${id}' is to be added at ${address}, and that is the address of '${owner.id}', which answers: give '${id}' its own address, or ` +
          `correct that of '${owner.id}' with updateMember first`,
      )
    }
  }

  /** Whether the member is known to be alive. Only the leader is in contact with every member. */
  #isResponsive(id: NodeId): boolean {
    const { options, state, settings } = this.#runtime
    if (id === options.id) return true
    if (state.role !== 'leader') return id === state.leaderId
    return isResponsive({ state, options: settings }, state.progress.get(id))
  }

  #refusedHandshakeOf(id: NodeId): RefusedHello | null {
    return this.#runtime.refusalOf(id, SILENT_TIMEOUTS * this.#runtime.settings.electionTimeoutMs)
  }

  /** Retries after a short delay, because there is no leader or the leader is about to change. */
  #retryLater(call: ChangeCall): void {
    const { clock, settings } = this.#runtime
    this.#waiting += 1
    call.retry = clock.schedule(clock.now() + settings.heartbeatIntervalMs, () => {
      call.retry = undefined
      this.#waiting -= 1
      this.#submit(call)
    })
  }

  /**
   * Warns if a removal matched no member. It isn't an error, because a misspelled id can't be distinguished from a
   * harmless repeated removal.
   */
  #warnIfNoneRemoved(
    { change, madeAt }: CallParts,
    { index, configuration }: Extract<ChangeOutcome, { type: 'done' }>,
  ): void {
    if (change.type !== 'remove' || index !== madeAt) return
    const { id: node, logger } = this.#runtime.options
    const members = configuration.members.map(({ id }) => id).join(',')
    const removed = change.members.map(({ id }) => id).join(',')
    reportMistake(logger, { node, removed, members }, 'Nothing to remove: no member has this id')
  }

  #release(call: ChangeCall): void {
    if (call.retry !== undefined) this.#waiting -= 1
    // If the call ended early, the core is still working on its membership change, so cancel that change.
    if (this.#open.delete(call.id)) this.#runtime.push({ type: 'cancelChange', id: call.id })
  }

  #onProgress(call: ChangeCall, outcome: Extract<ChangeOutcome, { type: 'progress' }>): void {
    const { member, matchIndex, lastIndex, snapshotOffset, lastApplied } = outcome
    const { id: node, logger } = this.#runtime.options
    if (isVoter(this.#runtime.state.quorum, member)) call.awaitedVoter = member
    try {
      call.parts.onProgress?.({
        id: member,
        matchIndex,
        lastIndex,
        ...(snapshotOffset !== undefined && { snapshotOffset }),
        ...(lastApplied !== undefined && { lastApplied }),
      })
    } catch (error) {
      reportError(logger, { node }, 'onProgress failed', error)
    }
  }

  #unreachableError(member: NodeId): RaftError {
    const refusal = this.#refusedHandshakeOf(member)
    const problem = `'${member}' was not heard from for ${SILENT_TIMEOUTS * this.#runtime.settings.electionTimeoutMs} ms: it stays a learner`
    if (refusal === null) {
      return new RaftError(
        'RAFT_TIMEOUT',
        `${problem}; start it, check its address, look for errors and 'Peer refused' in its log, then ask again; if the address is wrong, correct it with updateMember first`,
      )
    }
    const { message } = refusal.error
    return new RaftError('RAFT_TIMEOUT', `${problem}; it is running, but was refused: ${message}`, {
      cause: refusal.error,
    })
  }

  #endError(
    { awaitedVoter }: ChangeCall,
    reason: Exclude<ChangeEndReason, 'steppedDown'>,
    { member, problem: cause = '' }: Extract<ChangeOutcome, { type: 'ended' }>,
  ): RaftError {
    const { electionTimeoutMs } = this.#runtime.settings
    switch (reason) {
      case 'unreachable':
        return this.#unreachableError(member)
      case 'tooSlow':
        return new RaftError(
          'RAFT_TIMEOUT',
          `'${member}' did not catch up in ${CATCH_UP_ROUNDS} rounds, the last of them within ${electionTimeoutMs} ms: it stays a learner; ask again when it has caught up further, or under less load`,
        )
      case 'diverged':
        return new RaftError('RAFT_DIVERGED', cause)
      case 'unchecked':
        return new RaftError('RAFT_TIMEOUT', cause)
      case 'noQuorum': {
        const problem =
          member === ''
            ? `fewer than a majority of the remaining voters were heard from within ${electionTimeoutMs} ms: first bring them back, or remove those that don't answer; a voter that lags and isn't catching up doesn't count either`
            : `the disk of '${member}' is full, and too few of the other future voters confirmed the change: first free space on that disk, or remove '${member}'`
        const wait = awaitedVoter === null ? '' : `the change waited in vain for '${awaitedVoter}' to catch up: `
        const learner = cause === '' ? '' : `${cause}. Without it, `
        return new RaftError(
          'RAFT_INVALID_CONFIGURATION',
          `${learner}${wait}${problem}; with force the change is made anyway, and nothing may commit until they are back`,
        )
      }
      case 'cancelled': {
        const verb = isVoter(this.#runtime.state.quorum, member) ? 'was to be removed or demoted' : 'was removed'
        const cause =
          member === ''
            ? 'no caller was waiting for it, or another change replaced it'
            : `'${member}' ${verb} before it had caught up`
        return new RaftError('RAFT_ABORTED', `the membership change was cancelled: ${cause}`)
      }
    }
  }

  #refusalError(reason: ChangeRefusal, problem: string): RaftError {
    switch (reason) {
      case 'invalid':
        return new RaftError('RAFT_INVALID_CONFIGURATION', problem)
      case 'transferring':
        return new RaftError('RAFT_TRANSFERRING', 'leadership is being handed over: ask again in a moment')
      case 'pending':
      case 'notLeader': {
        const [learner] = awaitedMembers(this.#runtime.state)
        const wait = learner === undefined ? '' : `, and it waits for '${learner}' to catch up`
        return new RaftError(
          'RAFT_CONFIGURATION_PENDING',
          problem === ''
            ? `another membership change is in progress${wait}: retry when it has ended`
            : `another membership change is in progress, and ${problem}: retry when it has ended, or cancel it by removing or demoting that voter`,
        )
      }
    }
  }
}
