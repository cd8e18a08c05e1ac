// Combines AbortSignals for the duration of one task.
import { unwatchAbort, watchAbort } from './abort-watch.js'

/**
 * Runs `work` with a signal that is aborted when any of `signals` is, until `work` settles. Use it in place of
 * `AbortSignal.any`, whose signal lives as long as its sources if `work` leaves a listener on it.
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
