// What a node does before it stops: it finishes the calls that it has accepted, and a leader lets another voter take over. Gives up when
// that can't be done in time, and never rejects, because the stop continues afterwards.
import { isRaftError, textOf } from '../../errors.js'
import type { Calls } from '../calls/calls.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** @param timeoutMs - for all steps together */
export async function handOver(runtime: NodeRuntime, calls: Calls, timeoutMs: number): Promise<void> {
  const { options } = runtime
  const farewell = new GracefulStop(runtime, calls, runtime.clock.now() + timeoutMs)
  // Conditions are checked at the end of a turn.
  calls.refuseNew(() => runtime.wake())
  // Another leader that is stopping may hand over to this node while it waits.
  do {
    if (farewell.leads) {
      // A moment is usually enough, and spares the calls a change of leader. A call that hangs doesn't delay the hand-over.
      await farewell.answer(options.settings.heartbeatIntervalMs)
      if (!(await farewell.giveAway())) break
    }
    await farewell.answer(Number.POSITIVE_INFINITY, () => farewell.leads)
  } while (farewell.leads)
  await farewell.answer(Number.POSITIVE_INFINITY)
  const reason = calls.pending.describeAwaited()
  if (reason === null) return
  options.logger.warn({ node: options.id, transferMs: timeoutMs, reason }, 'Stopping with calls unanswered')
}

class GracefulStop {
  readonly #runtime: NodeRuntime
  readonly #calls: Calls
  readonly #endsAt: number

  constructor(runtime: NodeRuntime, calls: Calls, endsAt: number) {
    this.#runtime = runtime
    this.#calls = calls
    this.#endsAt = endsAt
  }

  /** This node leads, and others could. */
  get leads(): boolean {
    const { options, state } = this.#runtime
    return state.role === 'leader' && state.quorum.incoming.some((voter) => voter !== options.id)
  }

  /** Waits until no call is left, until `orIf` is true, or until the time is up. */
  async answer(atMostMs: number, orIf: () => boolean = () => false): Promise<void> {
    const check = () => (!this.#calls.pending.hasAwaited || orIf() ? true : undefined)
    // When the time is up, or the node fails, its calls get that error.
    await this.#until(check, 'the calls of this node to be answered', atMostMs).catch(() => undefined)
  }

  /** Returns whether another node leads now. */
  async giveAway(): Promise<boolean> {
    const { options, state } = this.#runtime
    const { id, logger } = options
    try {
      while (state.role === 'leader') {
        // A transfer that is already in progress will do, unless it fails.
        const isFree = () => (state.transfer === null ? true : undefined)
        await this.#until(isFree, 'the transfer of leadership that is under way')
        if (state.role === 'leader') await this.#calls.transfers.transfer(null, this.#left()).catch(passTransferring)
      }
      const isOver = () => (state.leaderId === null ? undefined : true)
      await this.#until(isOver, 'leadership to be handed over')
      return true
    } catch (error) {
      logger.warn({ node: id, reason: textOf(error) }, 'Stopping without a hand-over')
      return false
    }
  }

  async #until(check: () => true | undefined, what: string, atMostMs = Number.POSITIVE_INFINITY): Promise<void> {
    await this.#calls.conditions.watch(this.#left(atMostMs), { check, describe: () => what })
  }

  #left(atMostMs = Number.POSITIVE_INFINITY): { readonly signal: undefined; readonly timeoutMs: number } {
    const leftMs = Math.max(0, this.#endsAt - this.#runtime.clock.now())
    return { signal: undefined, timeoutMs: Math.min(leftMs, atMostMs) }
  }
}

/** Another transfer began a moment before: that is not a failure. */
function passTransferring(error: unknown): void {
  if (!isRaftError(error, 'RAFT_TRANSFERRING')) throw error
}
