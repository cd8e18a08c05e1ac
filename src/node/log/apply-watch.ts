// Detects an entry that has been waiting too long to be applied, while it is still waiting, and describes the cause. Checks at the end of
// each turn of the node, so it needs no timer and costs nothing while entries are applied in time. The core decides what to do about it.
import type { LogIndex } from '../../core/types.js'
import { AwakeWait } from '../platform/awake-wait.js'
import type { ApplierWork } from '../rules/node-rules.js'
import type { LogRuntime } from '../runtime/runtime.js'

/** The entry that is next, and what the applier does meanwhile. */
interface Wait {
  readonly index: LogIndex
  readonly work: ApplierWork
  readonly time: AwakeWait
  isReported: boolean
}

export class ApplyWatch {
  readonly #runtime: LogRuntime
  #wait: Wait | null = null

  constructor(runtime: LogRuntime) {
    this.#runtime = runtime
  }

  /** A description of what is taking too long; null if nothing is. */
  get stall(): string | null {
    return this.#wait?.isReported === true ? this.#describe(this.#wait) : null
  }

  /**
   * A description of what has been running for an election timeout; null if nothing has. A call that ends before a stall is declared gets
   * this text.
   */
  get delay(): string | null {
    const { clock, settings } = this.#runtime
    if (this.#wait === null || this.#wait.time.tookMs(clock.now()) < settings.electionTimeoutMs) return null
    return this.#describe(this.#wait)
  }

  /** Entry `index` waits from now on. The entry before it was applied, or it just became due. */
  waits(index: LogIndex, work: ApplierWork): void {
    this.#replace({ index, work, time: new AwakeWait(this.#runtime.clock.now()), isReported: false })
  }

  /** No entry waits. */
  ended(): void {
    this.#replace(null)
  }

  /** Called at the end of each turn, which is at least every half election timeout. */
  reportIfStalled(): void {
    const wait = this.#wait
    if (wait === null || wait.isReported) return
    const { clock, settings, nodeLogger } = this.#runtime
    const tookMs = wait.time.measure(clock.now(), settings.electionTimeoutMs)
    const limitMs = settings.applyStallMs
    if (tookMs < limitMs) return
    wait.isReported = true
    nodeLogger.onApplyStall(this.#describe(wait))
    this.#runtime.push({ type: 'applyStalled', tookMs, limitMs })
    this.#runtime.onApplyStalled()
  }

  #describe({ index, time, work }: Wait): string {
    const tookMs = Math.round(time.tookMs(this.#runtime.clock.now()))
    if (work.isApplying) return `the state machine has been applying entry ${index} for ${tookMs} ms`
    if (work.isHeld)
      return `the state machine has been preparing a snapshot for ${tookMs} ms, and entry ${index} waits for that`
    if (work.isFetching)
      return `the log store has been reading entry ${index}, which is to be applied, for ${tookMs} ms`
    return `a query has been running for ${tookMs} ms, and entry ${index} waits to be applied`
  }

  #replace(wait: Wait | null): void {
    const wasReported = this.#wait?.isReported === true
    this.#wait = wait
    // The core hears of what was applied only when no apply is in progress, and the next one may have begun already.
    if (wasReported) this.#runtime.push({ type: 'applied', index: this.#runtime.appliedIndex })
  }
}
