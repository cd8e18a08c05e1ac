// The error class for jobs, and the conversion of a thrown value into a stored failure.
import { fieldOf, reasonOf, traceOf } from '../../base/thrown.js'
import type { RunEnd } from '../state/queues/commands.js'
import { QUEUE_LIMITS } from '../state/queues/limits.js'

/** Options of `JobError`. */
export interface JobErrorOptions {
  /** If false, the job fails regardless of its remaining attempts. @defaultValue true */
  readonly retry?: boolean | undefined
  /** The error that led to this one. Its name, code and message are added to the stored `stack`. */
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
  return {
    how: 'failed',
    error: cut(reasonOf(thrown), MESSAGE_CHARACTERS),
    stack: traceOf(thrown, QUEUE_LIMITS.noteSize - MESSAGE_CHARACTERS).toWellFormed(),
    isFinal: fieldOf(thrown, 'retry') === false,
  }
}

/** Truncates text and replaces any lone surrogate left by the cut, since those can't be stored. */
export function cut(text: string, characters: number): string {
  return text.slice(0, characters).toWellFormed()
}
