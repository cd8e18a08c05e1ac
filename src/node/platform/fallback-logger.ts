// The default logger, used when none is given. It drops everything except problems that would otherwise go unnoticed: a
// node failure with no listener, an application callback that threw, a call that had no effect, or a lasting problem
// such as states that differ. These go to stderr, and errors set the process exit code, as they would without this library.
import { isRaftError } from '../../base/errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import { isError } from '../../base/values.js'
import { BoundedMap } from '../../base/bounded-map.js'
import { writeLine } from './console-logger.js'
import { LogThrottle } from './logger.js'
import { reasonOf, traceOf } from '../../base/thrown.js'

/** Logged when a cluster is created, unless `join` names further addresses. Only a logger that was given gets it. */
export const NEW_CLUSTER_WARNING: string =
  'Creating a new, empty cluster. That is right at a first start. If you expected data, stop the initial members, and check their directories'

export class FallbackLogger implements Logger {
  readonly #throttle: LogThrottle

  constructor(clock: Clock) {
    this.#throttle = new LogThrottle(clock)
  }

  debug(): void {}
  info(): void {}
  warn(): void {}
  error(): void {}

  reportError(fields: object, message: string, error: unknown): void {
    // Browsers have no `process`. An exit code that the application has set is kept.
    const { process } = globalThis as { readonly process?: { exitCode?: number | string | null | undefined } }
    if (process !== undefined) process.exitCode ??= 1
    const reason = reasonOf(error)
    // Throttle, because a listener may fail on every command.
    if (!this.#throttle.allows(`${message} ${reason}`)) return
    writeLine('error', { ...fields, reason, ...stackOf(error) }, message)
  }

  reportMistake(fields: object, message: string): void {
    writeLine('warn', fields, message)
  }
}

/**
 * Returns the original error's stack and causes as a log field. The stack is the only pointer to the failing line in the
 * application.
 */
export function stackOf(error: unknown): { readonly stack?: string } {
  const isWrapper = isRaftError(error) && (error.cause === undefined || isError(error.cause))
  const stack = traceOf(isWrapper ? error.cause : error)
  return stack === '' ? {} : { stack }
}

/** Reports an error that no call rejects with: the node failed, or an application callback threw. */
export function reportError(logger: Logger, fields: object, message: string, error: unknown): void {
  if (logger instanceof FallbackLogger) logger.reportError(fields, message, error)
  else logger.error({ ...fields, reason: reasonOf(error), ...stackOf(error) }, message)
}

/** Warns about a call that had no effect because of its arguments. */
export function reportMistake(logger: Logger, fields: object, message: string): void {
  if (logger instanceof FallbackLogger) logger.reportMistake(fields, message)
  else logger.warn(fields, message)
}

/** Maximum number of messages remembered per node, since some name a peer. The oldest is evicted, and may repeat. */
const MAX_REPORTED = 256

/** The messages that each node's logger has had. */
const reportedMistakes = new WeakMap<Logger, BoundedMap<string, true>>()

/** Like `reportMistake`, but only once per node and message. Returns whether it has warned now. */
export function reportMistakeOnce(logger: Logger, fields: object, message: string): boolean {
  const messages = reportedMistakes.getOrInsertComputed(logger, () => new BoundedMap(MAX_REPORTED))
  if (messages.has(message)) return false
  messages.set(message, true)
  reportMistake(logger, fields, message)
  return true
}

/** Logs a problem that lasts. Without a logger it is printed once, and sets no exit code. */
export function reportProblem(logger: Logger, level: keyof Logger, fields: object, message: string): void {
  if (logger instanceof FallbackLogger) reportMistakeOnce(logger, fields, message)
  else logger[level](fields, message)
}
