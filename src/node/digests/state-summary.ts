// Summarizes this node's state for a comparison: the application's digest, and hashes of the plain states without one.
// Its caller keeps the state from changing meanwhile.
import type { DigestResponse } from '../../core/digest-messages.js'
import { isRaftError, textOf } from '../../base/errors.js'
import type { Timer } from '../../interfaces/clock.js'
import { reportMistake, reportProblem } from '../platform/fallback-logger.js'
import { LogThrottle } from '../platform/logger.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { UncomparedField } from './divergence.js'
import { DIGEST_SCOPE, digestScopeOf, type HashSelection, StateHashes } from './state-hashes.js'

/** Maximum length of a valid digest, in characters. */
export const MAX_DIGEST_LENGTH = 256
/** How long an asynchronous digest may take, in election timeouts. */
const DIGEST_TIMEOUTS = 2

export interface Summary extends Required<Pick<DigestResponse, 'digest' | 'hashes'>> {
  /** Whether the limit on the work has postponed some fields to the next summary. */
  readonly isPartial: boolean
  /** Whether `digest` is empty because it has failed, and not because the application abstains. */
  readonly hasDigestFailed?: boolean
}

export class StateSummaries {
  readonly #runtime: NodeRuntime
  readonly #hashes: StateHashes
  readonly #throttle: LogThrottle
  /** The uncompared fields that have been logged. Only those of `initialState` have names, which bounds the set. */
  readonly #warnedFields = new Set<string>()
  /** The deadlines of the asynchronous digests in progress. */
  readonly #timers = new Set<Timer>()
  /** How long the last two summaries took, in ms. */
  #durationsMs: readonly [number, number] = [0, 0]

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
    this.#throttle = new LogThrottle(runtime.clock)
    const { tree } = runtime.options.stateMachine
    const hasSnapshot = (): boolean => runtime.state.snapshotIndex > 0
    this.#hashes = new StateHashes(tree, (field, reason) => this.warnOnce({ field, reason }), hasSnapshot)
  }

  /** The field that each key of the latest summary belongs to. */
  get names(): ReadonlyMap<number, string> {
    return this.#hashes.names
  }

  /** The keys of the fields that have records for windows, as of the latest summary. */
  get containerKeys(): ReadonlySet<number> {
    return this.#hashes.containerKeys
  }

  /** The keys of the latest summary that cover only the newest records of their field. */
  get newestKeys(): ReadonlySet<number> {
    return this.#hashes.newestKeys
  }

  /** The key of the record of transactions; null if there is none. */
  get recordKey(): number | null {
    return this.#hashes.recordKey
  }

  /** The fields that this node doesn't hash completely. */
  get uncomparedFields(): readonly UncomparedField[] {
    return [...this.#hashes.uncompared].map(([field, reason]) => ({ field, reason }))
  }

  /** How long a summary takes, in ms. A single slow one doesn't count, because the process may have paused. */
  get durationMs(): number {
    return Math.min(...this.#durationsMs)
  }

  /** Summarizes the current state. Only an asynchronous digest makes it return a promise, which never rejects. */
  summarize({ window, keys }: HashSelection): Summary | Promise<Summary> {
    const { options, settings, delays } = this.#runtime
    const beganAt = delays.clock.now()
    const { stateDigest, tree } = options.stateMachine
    const hashes = this.#hashes.compute(settings.electionTimeoutMs, window, keys)
    const { isPartial } = this.#hashes
    const withDigest = (digest: unknown): Summary => {
      if (typeof digest !== 'string' || digest.length > MAX_DIGEST_LENGTH) {
        return onFailed(new Error(`digest must return a string of at most ${MAX_DIGEST_LENGTH} characters`))
      }
      this.#durationsMs = [this.#durationsMs[1], delays.clock.now() - beganAt]
      // Only now is it known which parts have abstained.
      if (digest !== '') hashes.set(DIGEST_SCOPE, digestScopeOf(tree))
      return { digest, hashes: [...hashes], isPartial }
    }
    // A digest that fails shouldn't hide a difference in another part.
    const onFailed = (error: unknown): Summary => {
      this.#reportFailure(error)
      return { ...withDigest(''), hasDigestFailed: true }
    }
    try {
      const digest = stateDigest === undefined ? '' : stateDigest()
      return typeof digest === 'string' ? withDigest(digest) : this.#inTime(digest).then(withDigest, onFailed)
    } catch (error) {
      return onFailed(error)
    }
  }

  close(): void {
    for (const timer of this.#timers) timer.cancel()
  }

  warnOnce(uncompared: UncomparedField): void {
    if (this.#warnedFields.has(uncompared.field)) return
    this.#warnedFields.add(uncompared.field)
    const { id: node, logger } = this.#runtime.options
    reportMistake(
      logger,
      { node, ...uncompared },
      'A field of the state is not compared: give its state machine a digest',
    )
  }

  /** Rejects if the digest takes too long, because no entry is applied meanwhile. */
  #inTime(digest: unknown): Promise<unknown> {
    const { clock, settings } = this.#runtime
    const { promise, resolve, reject } = Promise.withResolvers<unknown>()
    const timer = clock.schedule(clock.now() + DIGEST_TIMEOUTS * settings.electionTimeoutMs, () =>
      reject(new Error(`it took more than ${DIGEST_TIMEOUTS} election timeouts: keep it up to date in apply`)),
    )
    this.#timers.add(timer)
    Promise.resolve(digest).then(resolve, reject)
    return promise.finally(() => {
      timer.cancel()
      this.#timers.delete(timer)
    })
  }

  #reportFailure(error: unknown): void {
    // Behind a wrapper, `digest` runs a migration that is due. One that fails has left the state half converted.
    if (isRaftError(error, 'RAFT_STATE_MACHINE')) return this.#runtime.fail(error)
    // A damaged state on disk reports itself, and stops the node.
    if (isRaftError(error) || !this.#throttle.allows('digest')) return
    const { id: node, logger } = this.#runtime.options
    reportProblem(logger, 'warn', { node, reason: textOf(error) }, 'Digest failed, so this state is not compared')
  }
}
