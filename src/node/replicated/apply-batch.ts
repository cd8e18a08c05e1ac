// Applies the commands of one entry in order. A command may be slow, such as one that expires a thousand keys. To keep
// heartbeats going, a batch yields to the event loop between commands, as happens between separate entries (H16).
import type { Clock } from '../../interfaces/clock.js'
import { isThenable } from '../../base/promises.js'
import { sliceClockOf } from '../platform/system-clock.js'
import { SLICE_MS } from '../platform/time-slices.js'

/**
 * Applies the commands and returns their results in order, as a promise if the batch yielded or a command was
 * asynchronous.
 */
export function applyBatch(
  commands: readonly Uint8Array[],
  clock: Clock,
  apply: (command: Uint8Array, at: number) => unknown,
): unknown {
  const results: unknown[] = []
  const sliceClock = sliceClockOf(clock)
  let sliceEndsAt = sliceClock.now() + SLICE_MS
  const onSettled = (result: unknown): unknown => {
    results.push(result)
    return run()
  }
  const onNextTurn = (): unknown => {
    sliceEndsAt = sliceClock.now() + SLICE_MS
    return run()
  }
  const run = (): unknown => {
    for (let at = results.length; at < commands.length; at++) {
      if (at > 0 && sliceClock.now() >= sliceEndsAt) {
        return new Promise<void>((resolve) => clock.schedule(clock.now(), resolve)).then(onNextTurn)
      }
      const result = apply(commands[at] as Uint8Array, at)
      if (isThenable(result)) return Promise.resolve(result).then(onSettled)
      results.push(result)
    }
    return results
  }
  return run()
}
