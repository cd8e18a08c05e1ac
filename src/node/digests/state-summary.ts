// Summarizes this node's state for a comparison: the application's digest, and hashes of the plain states without one.
// Its caller keeps the state from changing meanwhile.
import type { DigestResponse } from '../../core/digest-messages.js'
import { isRaftError, textOf } from '../../base/errors.js'
import { reportMistake, reportProblem } from '../platform/fallback-logger.js'
import { LogThrottle } from '../platform/logger.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { UncomparedField } from './divergence.js'
import { DIGEST_SCOPE, digestScopeOf, type HashSelection, StateHashes } from './state-hashes.js'

/** Maximum length of a valid digest, in characters. */
export const MAX_DIGEST_LENGTH = 256
/** How long a member may take to reach a comparison's index and summarize its state, in election timeouts. */
export const SUMMARY_TIMEOUTS = 2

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

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
    this.#throttle = new LogThrottle(runtime.clock)
    const { tree } = runtime.options.stateMachine
    this.#hashes = new StateHashes(tree, (field, reason) => this.warnOnce({ field, reason }))
  }

  /** The field that each key of the latest summary belongs to. */
  get names(): ReadonlyMap<number, string> {
    return this.#hashes.names
  }

  /** The keys of the fields that have records for windows, as of the latest summary. */
  get containerKeys(): ReadonlySet<number> {
    return this.#hashes.containerKeys
  }

  /** The fields that this node doesn't hash completely. */
  get uncomparedFields(): readonly UncomparedField[] {
    return [...this.#hashes.uncompared].map(([field, reason]) => ({ field, reason }))
  }

  /** Summarizes the current state. Only an asynchronous digest makes it return a promise, which never rejects. */
  summarize({ window, keys }: HashSelection): Summary | Promise<Summary> {
    const { options, settings } = this.#runtime
    const { stateDigest, tree } = options.stateMachine
    const hashes = this.#hashes.compute(settings.electionTimeoutMs, window, keys)
    const { isPartial } = this.#hashes
    const withDigest = (digest: unknown): Summary => {
      if (typeof digest !== 'string' || digest.length > MAX_DIGEST_LENGTH) {
        return onFailed(new Error(`digest must return a string of at most ${MAX_DIGEST_LENGTH} characters`))
      }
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
      return typeof digest === 'string' ? withDigest(digest) : Promise.resolve(digest).then(withDigest, onFailed)
    } catch (error) {
      return onFailed(error)
    }
  }

  /** Called when its caller has given up on an asynchronous digest. */
  reportSlowDigest(): void {
    this.#reportFailure(
      new Error(`it took more than ${SUMMARY_TIMEOUTS} election timeouts: keep it up to date in apply`),
    )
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

  #reportFailure(error: unknown): void {
    // Behind a wrapper, `digest` runs a migration that is due. One that fails has left the state half converted.
    if (isRaftError(error, 'RAFT_STATE_MACHINE')) return this.#runtime.fail(error)
    // A damaged state on disk reports itself, and stops the node.
    if (isRaftError(error) || !this.#throttle.allows('digest')) return
    const { id: node, logger } = this.#runtime.options
    reportProblem(logger, 'warn', { node, reason: textOf(error) }, 'Digest failed, so this state is not compared')
  }
}
