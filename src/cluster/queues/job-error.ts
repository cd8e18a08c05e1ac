// What a job throws, and what of it is kept.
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

/** By fields, because the error may come from another thread, or from another copy of this package. */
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
    // Such as an object without a prototype. Nobody would catch this error, and the job would run forever.
    return { how: 'failed', error: 'what it threw has no text', stack: '', isFinal: false }
  }
}

/** Half a character can't be stored, and cutting may leave one. */
function cut(text: string, characters: number): string {
  return toWellFormed(text.slice(0, characters))
}
