// The error class for jobs, and the conversion of a thrown value into a stored failure.
import { toWellFormed } from '../../codec/plain-value.js'
import type { RunEnd } from '../state/queues/commands.js'
import { QUEUE_LIMITS } from '../state/queues/limits.js'

/** Options of `JobError`. */
export interface JobErrorOptions {
  /** If false, the job fails regardless of its remaining attempts. @defaultValue true */
  readonly retry?: boolean | undefined
  /** The error that led to this one. */
  readonly cause?: unknown
}

/** Thrown by a queue job to indicate that retrying is pointless: `new JobError('no such user', { retry: false })`. */
export class JobError extends Error {
  override readonly name: string = 'JobError'
  /** If false, the job fails regardless of its remaining attempts. */
  readonly retry: boolean

  constructor(message: string, options: JobErrorOptions = {}) {
    super(message, 'cause' in options ? { cause: options.cause } : undefined)
    this.retry = options.retry !== false
  }
}

const MESSAGE_CHARACTERS = 1_024

/**
 * Converts a thrown value to a failure. It reads fields instead of using `instanceof`, because the error may come from
 * another thread or another copy of this package.
 */
export function failureOf(thrown: unknown): RunEnd & { readonly how: 'failed' } {
  try {
    const { stack, retry, message } = Object(thrown) as { stack?: unknown; retry?: unknown; message?: unknown }
    return {
      how: 'failed',
      error: cut(typeof message === 'string' && message !== '' ? message : String(thrown), MESSAGE_CHARACTERS),
      stack: typeof stack === 'string' ? cut(stack, QUEUE_LIMITS.noteSize - MESSAGE_CHARACTERS) : '',
      isFinal: retry === false,
    }
  } catch {
    // For example, an object without a prototype can't be stringified. That error would go uncaught, and the job would
    // stay running forever.
    return { how: 'failed', error: 'the thrown value has no message', stack: '', isFinal: false }
  }
}

/** Truncates text and replaces any lone surrogate left by the cut, since those can't be stored. */
export function cut(text: string, characters: number): string {
  return toWellFormed(text.slice(0, characters))
}
