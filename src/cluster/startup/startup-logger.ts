// Logs what a starting process is waiting for, along with the transport's errors. A process that waits silently would
// look like one that works.
import type { Clock } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import { NEW_CLUSTER_WARNING } from '../../node/platform/fallback-logger.js'
import { consoleLogger } from '../../index.js'
import type { AnyRaftNode } from '../../node/raft-node.js'
import { isAboutCredentials } from '../../base/values.js'

/** After this long without a response from the cluster, the reason is logged, and again whenever it changes, in ms. */
const REPORT_INTERVAL_MS = 5_000

/** Returns the logger of a process that gives none. It prints warnings, but nothing during an ordinary first start. */
export function defaultLogger(): Logger {
  const logger = consoleLogger('warn')
  return {
    ...logger,
    warn(fields, message) {
      if (message !== NEW_CLUSTER_WARNING) logger.warn(fields, message)
    },
  }
}

export class StartupLogger {
  readonly #logger: Logger
  /** The node's clock; null until `follow` is called. */
  #clock: Clock | null = null
  #lastWarning: { readonly text: string; readonly at: number } | null = null

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /**
   * Logs a transport warning. Once the node runs it is logged as info, because failed connections are normal while
   * processes start and stop. A problem with credentials never is, and nothing else reports it.
   */
  warned(warning: string): void {
    if (this.#clock === null) return this.#logger.warn({}, warning)
    this.#lastWarning = { text: warning, at: this.#clock.now() }
    this.#logger[isAboutCredentials(warning) ? 'warn' : 'info']({}, warning)
  }

  /**
   * Polls the node's status, and logs why the cluster isn't ready, until the `over` signal aborts. Subscribing with
   * `waitFor` would make the node recompute its status continually.
   */
  follow(node: AnyRaftNode, clock: Clock, over: AbortSignal): void {
    this.#clock = clock
    let lastLogged: string | null = null
    let wasReady = false
    const poll = (): void => {
      const { role, ready, comparison, explanation } = node.status()
      if (role === 'stopped' || role === 'failed') return
      // Warn only if the node wasn't ready at the previous poll either, because a brief period without a leader is
      // normal. A contradicted node has logged that itself.
      if (!ready && !wasReady && comparison !== 'contradicted' && explanation !== lastLogged) {
        const last = this.#lastWarning
        // Include the warning's age, because a transport doesn't report when a problem is resolved.
        const lastWarningText =
          last === null ? '' : ` Last warning, ${Math.round((clock.now() - last.at) / 1_000)} s ago: ${last.text}`
        this.#logger.warn({ node: node.id }, `The cluster does not answer yet: ${explanation}${lastWarningText}`)
        lastLogged = explanation
      }
      if (ready) {
        lastLogged = null
        this.#lastWarning = null
      }
      wasReady = ready
      timer = clock.schedule(clock.now() + REPORT_INTERVAL_MS, poll)
    }
    let timer = clock.schedule(clock.now() + REPORT_INTERVAL_MS, poll)
    if (over.aborted) timer.cancel()
    else over.addEventListener('abort', () => timer.cancel())
  }
}
