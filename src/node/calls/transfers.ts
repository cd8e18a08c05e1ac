// Calls to `transferLeadership`. Each resolves when another node becomes the leader, or rejects with the reason why
// none did. The core decides when a transfer begins and ends; this file turns the outcomes into promises. It needs no
// timer, because each call has its own deadline. Unless the caller names a voter, leadership is offered to one voter
// after another.
import type { Output, TransferOutcome, TransferRefusal } from '../../core/output.js'
import { hasQuorum, isVoter } from '../../core/quorum.js'
import {
  bestSuccessor,
  nextToOffer,
  responsivePeers,
  type SuccessorChoice,
  type SuccessorContext,
} from '../../core/successor.js'
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { ResolvedCallOptions } from '../options/call-options.js'
import type { EndReason } from '../rules/node-rules.js'
import { earlyEnd, endText, PendingCall, type PendingCalls } from './pending-call.js'
import type { CallsRuntime } from '../runtime/runtime.js'

/**
 * Maximum number of pending `transferLeadership` calls. The core runs one transfer at a time, and refuses any requested
 * in the meantime.
 */
const MAX_PENDING_TRANSFERS = 1_024

/**
 * The time needed to offer leadership to one more voter, in heartbeat intervals. A decline is seen at the next
 * heartbeat.
 */
const OFFER_HEARTBEATS = 1.5

/**
 * The share of an election timeout, or of the call's timeout if that is shorter, that a voter gets to take over if only
 * its disk space has put it first.
 */
const TRIAL_SHARE = 1 / 2

interface TransferRequest {
  /** The voter that must win for the call to succeed; null if any other node will do. */
  readonly to: NodeId | null
  /** The voters to offer leadership to; null if it must move even if the named voter, or every voter, declines. */
  readonly choice: SuccessorChoice | null
}

class TransferCall extends PendingCall<void> {
  readonly to: NodeId | null
  readonly choice: SuccessorChoice | null
  readonly timeoutMs: number
  /** When this call's first transfer attempt began; null until then. */
  startedAt: number | null = null
  /** The voters that have declined leadership during this call. */
  readonly declined: NodeId[] = []
  /** Whether only its disk space has put the current target first, so that it gets less time. */
  isOnTrial = false
  /** The target chosen by the core; null until the transfer begins. */
  target: NodeId | null = null
  /** Whether this node has stepped down and the call is waiting to learn the new leader. */
  hasSteppedDown = false
  readonly #release: () => void

  constructor(calls: PendingCalls, options: ResolvedCallOptions, about: TransferRequest & { release: () => void }) {
    super(calls, options)
    this.to = about.to
    this.choice = about.choice
    this.timeoutMs = options.timeoutMs
    this.#release = about.release
  }

  override endError(reason: EndReason, cause: unknown): RaftError {
    const { code, how } = earlyEnd(reason)
    if (this.target === null) {
      const text = `${how} before the transfer of leadership began: nothing was done`
      return new RaftError(code, endText(text, reason, cause), { cause })
    }
    const fate = `while leadership was being handed to '${this.target}': it may still take over, see the event 'leader'`
    return new RaftError(code, endText(`${how} ${fate}`, reason, cause), { outcome: 'unknown', cause })
  }

  protected override onSettled(): void {
    this.#release()
  }
}

export class Transfers {
  readonly #runtime: CallsRuntime
  readonly #calls: PendingCalls
  readonly #open = new Map<number, TransferCall>()
  #lastId = 0

  constructor(runtime: CallsRuntime, calls: PendingCalls) {
    this.#runtime = runtime
    this.#calls = calls
  }

  /**
   * Resolves when `to` (or any other node, if null) becomes the leader.
   * @throws RaftError when the transfer can't begin
   */
  transfer(to: NodeId | null, options: ResolvedCallOptions): Promise<void> {
    return this.#begin({ to, choice: null }, options)
  }

  /**
   * Offers leadership in turn to each of `candidates` whose disk isn't full. Rejects with RAFT_TIMEOUT if none accepts.
   * Never throws.
   */
  async offer(candidates: readonly NodeId[], options: ResolvedCallOptions): Promise<void> {
    await this.#begin({ to: null, choice: { candidates, worstDisk: 'reserve' } }, options)
  }

  /** Leader only: returns whether a voter would be no worse than a healthy leader. */
  isFitToLead(id: NodeId): boolean {
    return bestSuccessor(this.#context, { candidates: [id], worstDisk: 'ok' }) !== null
  }

  onOutput({ transfers }: Output): void {
    for (const outcome of transfers) this.#onOutcome(outcome)
  }

  /** Settles the calls whose transfer has finished, once the new leader is known. Called at the end of each turn. */
  settleFinished(): void {
    if (this.#open.size === 0) return
    const { options, state } = this.#runtime
    if (state.leaderId === null) return
    for (const call of [...this.#open.values()]) {
      if (!call.hasSteppedDown) continue
      if (state.leaderId !== options.id && (call.to === null || call.to === state.leaderId)) call.resolve()
      else call.reject(new RaftError('RAFT_LEADERSHIP_LOST', wrongLeader(call.target, state.leaderId)))
    }
  }

  #begin({ to, choice }: TransferRequest, options: ResolvedCallOptions): Promise<void> {
    if (this.#runtime.state.role !== 'leader') throw this.#refusal('notLeader', to)
    if (this.#open.size >= MAX_PENDING_TRANSFERS) throw this.#refusal('transferring', to)
    this.#lastId += 1
    const id = this.#lastId
    const call = new TransferCall(this.#calls, options, { to, choice, release: () => this.#open.delete(id) })
    this.#open.set(id, call)
    const isOffer = choice !== null || (to === null && this.#otherVoters().length > 1)
    const first = isOffer ? bestSuccessor(this.#context, { ...choice }) : null
    if (first !== null) this.#offerTo(first, call, { id })
    else if (choice === null) this.#runtime.push({ type: 'transfer', id, to })
    else call.reject(this.#refusal('nobodyHeard', null))
    return call.promise
  }

  /**
   * If leadership must move, a voter that was chosen for its disk space gets less time, which leaves some for another.
   * The leader can't see that a voter has just died, or that its idle disk is slow.
   */
  #offerTo(to: NodeId, call: TransferCall, { id, startedAt }: { id: number; startedAt?: number }): void {
    const { clock, options, settings, state } = this.#runtime
    const quickest = bestSuccessor(this.#context, { tried: call.declined, ignoresSpace: true })
    const others = responsivePeers(this.#context).filter((peer) => peer !== to)
    // A voter that has begun to campaign votes for no other, so a second candidate must be able to win without it.
    call.isOnTrial =
      call.choice === null && quickest !== to && hasQuorum(state.quorum, new Set([options.id, ...others]))
    // The core abandons a transfer one election timeout after its start, which by default is when it gets the event.
    const trialMs = TRIAL_SHARE * Math.min(settings.electionTimeoutMs, call.timeoutMs)
    const backdatedTo = clock.now() + trialMs - settings.electionTimeoutMs
    const from = call.isOnTrial ? Math.min(startedAt ?? backdatedTo, backdatedTo) : startedAt
    this.#runtime.push({ type: 'transfer', id, to, isOffer: true, startedAt: from })
  }

  get #context(): SuccessorContext {
    return { state: this.#runtime.state, options: this.#runtime.settings }
  }

  #otherVoters(): readonly NodeId[] {
    const { options, state } = this.#runtime
    return state.quorum.incoming.filter((voter) => voter !== options.id)
  }

  /**
   * Offers leadership to the next voter after one has declined, or used up its trial. Returns whether the call
   * continues. If leadership must move, the offers share one election timeout; when no voter or no time is left, the
   * best of the voters that declined is forced to take over.
   */
  #tryNextVoter(call: TransferCall, { id, to, wasDeclined }: Extract<TransferOutcome, { type: 'ended' }>): boolean {
    const { state, settings } = this.#runtime
    const mustMove = call.choice === null
    call.declined.push(to)
    call.isOnTrial = false
    // After an offer that got no answer, the transfer begins again.
    if (wasDeclined !== true) call.startedAt = state.now
    const startedAt = (mustMove ? call.startedAt : null) ?? state.now
    const offersLeft =
      (startedAt + settings.electionTimeoutMs - state.now) / (OFFER_HEARTBEATS * settings.heartbeatIntervalMs)
    // The quickest voter gets the last chance, even if it is short of space.
    const ignoresSpace = wasDeclined !== true || offersLeft < 2
    const next = nextToOffer(this.#context, { ...call.choice, tried: call.declined, ignoresSpace })
    if (next !== null && offersLeft >= 1) {
      this.#offerTo(next, call, { id, startedAt })
    } else if (mustMove) {
      const best = bestSuccessor(this.#context, { candidates: call.declined })
      this.#runtime.push({ type: 'transfer', id, to: best ?? to, startedAt })
    } else {
      const text = `'${to}' did not accept leadership: check whether its state machine is stalled or behind`
      call.reject(new RaftError('RAFT_TIMEOUT', text, { outcome: 'unknown' }))
      return false
    }
    return true
  }

  #onOutcome(outcome: TransferOutcome): void {
    const { id: node, logger, meter } = this.#runtime.options
    const call = this.#open.get(outcome.id)
    if (outcome.type === 'refused') {
      // Release any proposals that were held back during an earlier offer of leadership, even if its call has ended.
      if (call?.target !== null) this.#runtime.onTransferEnded()
      // A transfer to this node itself succeeds trivially, because it is already the leader.
      if (outcome.reason === 'self') call?.resolve()
      // A voter may have accepted this call's earlier offer of leadership after all, so wait to learn who the new
      // leader is.
      else if (outcome.reason === 'notLeader' && call !== undefined && call.target !== null) call.hasSteppedDown = true
      else call?.reject(this.#refusal(outcome.reason, call.to ?? call.target))
      return
    }
    const { to } = outcome
    if (outcome.type === 'begun') {
      if (call !== undefined) {
        call.target = to
        call.startedAt ??= this.#runtime.state.now
      }
      logger.info({ node, to }, 'Handing over leadership')
      return
    }
    const { reason, wasDeclined } = outcome
    if (wasDeclined === true || (call?.isOnTrial === true && reason !== 'steppedDown')) {
      logger.info({ node, to }, 'Leadership offer not accepted')
      if (call === undefined || !this.#tryNextVoter(call, outcome)) this.#runtime.onTransferEnded()
      return
    }
    this.#runtime.onTransferEnded()
    if (reason === 'steppedDown') {
      if (call !== undefined) call.hasSteppedDown = true
      // The core hands over by itself (id 0) after a fault, such as a stalled disk, or when this node has lost its vote.
      if (outcome.id === 0 && outcome.wasTold && isVoter(this.#runtime.state.quorum, node)) {
        meter?.count('raft_unplanned_elections_total', 1)
      }
      return
    }
    // An unreachable target is normal when nodes stop together, so log it as info. The shutdown warns if no successor
    // is found.
    const level = reason === 'unreachable' && this.#calls.refusesNew ? 'info' : 'warn'
    logger[level]({ node, to, reason }, 'Leadership transfer abandoned')
    call?.reject(this.#abandonedError(outcome))
  }

  #abandonedError({ to, reason, wasTold }: Extract<TransferOutcome, { type: 'ended' }>): RaftError {
    if (reason === 'notVoter') {
      return new RaftError('RAFT_INVALID_OPTION', `'${to}' stopped being a voter meanwhile: name another voter`)
    }
    const { electionTimeoutMs } = this.#runtime.settings
    const why =
      reason === 'unreachable'
        ? `'${to}' ended its connection`
        : wasTold
          ? `'${to}' was told to take over and did not win an election within ${electionTimeoutMs} ms`
          : `'${to}' did not catch up within ${electionTimeoutMs} ms`
    const after = wasTold ? 'it may still win' : 'this node still leads, and the call may be repeated'
    return new RaftError('RAFT_TIMEOUT', `the transfer was abandoned: ${why}; ${after}`, {
      outcome: wasTold ? 'unknown' : 'rejected',
    })
  }

  #refusal(reason: Exclude<TransferRefusal, 'self'>, to: NodeId | null): RaftError {
    const { options, state } = this.#runtime
    const { id } = options
    const { electionTimeoutMs } = options.settings
    const voters = this.#otherVoters().join(', ')
    const advice = voters === '' ? 'there is no other voter, add one first' : `name one of ${voters}, or leave it out`
    switch (reason) {
      case 'notLeader':
        return this.#runtime.notLeader(
          `'${id}' does not lead: only the leader can hand over leadership, so ask the leader`,
        )
      case 'transferring':
        return new RaftError(
          'RAFT_TRANSFERRING',
          `leadership is already being handed to '${state.transfer?.to ?? 'another node'}': wait for that, it takes at most ${electionTimeoutMs} ms`,
        )
      case 'notVoter':
        return new RaftError('RAFT_INVALID_OPTION', `'${String(to)}' is not a voter: ${advice}`)
      case 'onlyVoter':
        return new RaftError('RAFT_INVALID_OPTION', `'${id}' is the only voter: no other node can take over`)
      case 'nobodyHeard':
        return new RaftError(
          'RAFT_TIMEOUT',
          `none of ${voters} was heard from within ${electionTimeoutMs} ms: no node can take over now, try again when one of them is back`,
        )
    }
  }
}

function wrongLeader(target: NodeId | null, leaderId: NodeId): string {
  return `leadership was handed to '${target ?? 'another node'}', but '${leaderId}' won the election: ask '${leaderId}' if another node must lead`
}
