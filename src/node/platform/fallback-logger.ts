// The logger of a node that was given none. It drops every line, except what would otherwise go unnoticed: a node that failed with no
// listener, an application callback that threw, or a call that had no effect. These go to stderr, and errors change the exit code of the
// process, as they would without this library.
import { isRaftError, textOf } from '../../errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import { writeLine } from './console-logger.js'
import { LogThrottle } from './logger.js'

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
    // A browser has no process. A code that the application has set is kept.
    const { process } = globalThis as { readonly process?: { exitCode?: number | string | null | undefined } }
    if (process !== undefined) process.exitCode ??= 1
    const reason = textOf(error)
    // A listener may fail on every command.
    if (!this.#throttle.allows(`${message} ${reason}`)) return
    writeLine('error', { ...fields, reason, ...stackOf(error) }, message)
  }

  reportMistake(fields: object, message: string): void {
    writeLine('warn', fields, message)
  }
}

/** The stack of the original error, as a log field: nothing else points to the line in the application. */
export function stackOf(error: unknown): { readonly stack?: string } {
  const origin = isRaftError(error) ? error.cause : error
  const stack = (origin as { readonly stack?: unknown } | null | undefined)?.stack
  return typeof stack === 'string' ? { stack } : {}
}

/** Reports an error that no call rejects with: the node failed, or an application callback threw. */
export function reportError(logger: Logger, fields: object, message: string, error: unknown): void {
  if (logger instanceof FallbackLogger) logger.reportError(fields, message, error)
  else logger.error({ ...fields, reason: textOf(error), ...stackOf(error) }, message)
}

/** Warns about a call that had no effect because of its arguments. */
export function reportMistake(logger: Logger, fields: object, message: string): void {
  if (logger instanceof FallbackLogger) logger.reportMistake(fields, message)
  else logger.warn(fields, message)
}
