// Combines AbortSignals for the duration of one task.
import { unwatchAbort, watchAbort } from './abort-watch.js'

/**
 * Runs `work` with a signal that is aborted when any of `signals` is, until `work` settles. Use it in place of
 * `AbortSignal.any`, which on Node.js 20 leaves a record in each source signal until that signal is garbage-collected.
 */
export async function withAnySignal<T>(
  signals: readonly (AbortSignal | undefined)[],
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const sources = signals.filter((signal) => signal !== undefined)
  const any = new AbortController()
  const onAbort = (reason: unknown): void => any.abort(reason)
  for (const source of sources) {
    if (source.aborted) onAbort(source.reason)
    else watchAbort(source, onAbort)
  }
  try {
    return await work(any.signal)
  } finally {
    for (const source of sources) unwatchAbort(source, onAbort)
  }
}
