// Helpers for values that may be promises, and for promises whose result isn't needed.

/** Whether a user's function returned a promise: anything with a `then`. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as { then?: unknown } | null | undefined)?.then === 'function'
}

/** A no-op, for rejections that are reported elsewhere. */
export function ignore(): void {}
