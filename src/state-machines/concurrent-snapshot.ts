// The snapshot of a state with `concurrentSnapshots`, as an ordinary stream. The table begins with its number of rows,
// so none of it can be streamed before all of it is encoded. Until then each step gives an empty chunk, which shows the
// node that the snapshot isn't hung.
import { unwatchAbort, watchAbort } from '../base/abort-watch.js'
import { chunksOf } from '../node/application/snapshot-chunks.js'
import { STEPS_PER_TURN, stepHosts } from '../node/application/steps.js'
import { ConcurrentEncoding } from './concurrent-encoding.js'
import type { TableOptions } from './state-table.js'

/**
 * The node pauses between chunks itself, but not if a wrapper drops the empty ones. These pauses are rarer, so that they
 * add little to the node's.
 */
const STEPS_PER_PAUSE = 3 * STEPS_PER_TURN

/**
 * Streams the state as it is now.
 * @param start - the bytes before the table
 * @param signal - the default is for a wrapper that passes no context on
 */
export function concurrentSnapshot(
  state: object,
  start: Uint8Array,
  options: TableOptions,
  signal: AbortSignal = new AbortController().signal,
): AsyncIterable<Uint8Array> {
  const host = stepHosts.get(signal)
  host?.onSnapshot?.(state)
  const abandon = (reason: unknown): void => encoding.abandon(reason)
  // First, because it throws for anything but an AbortSignal, and no guard may be left then.
  watchAbort(signal, abandon)
  const encoding = new ConcurrentEncoding(state, (reason) => host?.onOneStep(reason), options)

  async function* stream(): AsyncGenerator<Uint8Array, void> {
    try {
      if (signal.aborted) encoding.abandon(signal.reason)
      yield new Uint8Array(0)
      yield start
      for (let count = 1; !encoding.step(); count++) {
        yield new Uint8Array(0)
        if (count % STEPS_PER_PAUSE === 0) await host?.pause()
      }
      for (const piece of encoding.finish()) yield* chunksOf(piece)
    } finally {
      unwatchAbort(signal, abandon)
      encoding.abandon()
    }
  }

  const chunks = stream()
  // Enter the `try` now: a generator that is closed before its first chunk would skip `finally`, and leave the guards.
  void chunks.next()
  return chunks
}
