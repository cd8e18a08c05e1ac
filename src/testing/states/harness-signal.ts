// Marks a snapshot as taken by a test tool, whose errors name the full path of a value that a snapshot would lose.
import { type StepHost, stepHosts } from '../../node/application/steps.js'
import { ignore } from '../../base/promises.js'

type Listeners = Partial<Pick<StepHost, 'onSnapshot' | 'onOneStep' | 'onMigrations'>>

/** Creates the signal for the context of such a snapshot. */
export function harnessSignal(listeners: Listeners = {}): AbortSignal {
  const { signal } = new AbortController()
  stepHosts.set(signal, { pause: async () => {}, check: ignore, onOneStep: ignore, showsKeys: true, ...listeners })
  return signal
}
