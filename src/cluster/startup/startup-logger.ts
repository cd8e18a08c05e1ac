// A process that waits silently looks like one that works, so this reports what it is waiting for and the transport's
// errors.
import type { Clock } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import type { AnyRaftNode } from '../../node/raft-node.js'

/** After this long without an answer, the reason is reported, and again whenever it changes, ms. */
const PATIENCE_MS = 5_000

export class StartupLogger {
  readonly #logger: Logger
  /** Null until the node is followed. */
  #clock: Clock | null = null
  #lastWarning: { readonly text: string; readonly at: number } | null = null

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** Of the transport. While processes start and stop, failed connections are nothing unusual. */
  warned(warning: string): void {
    if (this.#clock === null) return this.#logger.warn({}, warning)
    this.#lastWarning = { text: warning, at: this.#clock.now() }
    this.#logger.info({}, warning)
  }

  /** Looks at the node now and then, until `over` aborts. A `waitFor` would make each turn of the node compute its status. */
  follow(node: AnyRaftNode, clock: Clock, over: AbortSignal): void {
    this.#clock = clock
    let said: string | null = null
    let wasReady = false
    const look = (): void => {
      const { role, ready, explanation } = node.status()
      if (role === 'stopped' || role === 'failed') return
      // A moment without a leader isn't worth reporting.
      if (!ready && !wasReady && explanation !== said) {
        const last = this.#lastWarning
        // A transport doesn't say when a problem is over.
        const met =
          last === null ? '' : ` Last warning, ${Math.round((clock.now() - last.at) / 1_000)} s ago: ${last.text}`
        this.#logger.warn({ node: node.id }, `The cluster does not answer yet: ${explanation}${met}`)
        said = explanation
      }
      if (ready) {
        said = null
        this.#lastWarning = null
      }
      wasReady = ready
      timer = clock.schedule(clock.now() + PATIENCE_MS, look)
    }
    let timer = clock.schedule(clock.now() + PATIENCE_MS, look)
    if (over.aborted) timer.cancel()
    else over.addEventListener('abort', () => timer.cancel())
  }
}
