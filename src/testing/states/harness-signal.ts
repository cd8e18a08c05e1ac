// Marks a snapshot as taken by a test tool, whose errors name the full path of a value that a snapshot would lose.
import { type StepHost, stepHosts } from '../../node/application/steps.js'
import { ignore } from '../../node/platform/promises.js'

/** Returns `signal`, for the context of such a snapshot. */
export function harnessSignal(
  signal: AbortSignal = new AbortController().signal,
  onSnapshot: StepHost['onSnapshot'] = ignore,
): AbortSignal {
  stepHosts.set(signal, { pause: async () => {}, check: ignore, onOneStep: ignore, onSnapshot, showsKeys: true })
  return signal
}
