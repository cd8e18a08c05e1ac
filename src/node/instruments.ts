// Attaches instruments to a node when it is created, and detaches them after it has stopped. Errors thrown while detaching are logged.
// Instruments never change what the node does.
import { type CoreObserver, INTERNALS } from './runtime/internals.js'
import type { InstrumentFor } from './options/instrumentation.js'
import type { Lifecycle } from './lifecycle.js'
import { reportError } from './platform/fallback-logger.js'
import type { ResolvedOptions } from './options/options.js'

/** The extra arguments that this library's own instruments get. */
type InnerParts = Pick<ResolvedOptions, 'id' | 'logger' | 'transport' | 'stateMachine'>

/** An instrument that can also observe the core. The symbol isn't part of the public API. */
interface WatchingInstrument<Node> extends InstrumentFor<Node> {
  readonly [INTERNALS]?: ((node: InnerParts) => CoreObserver | void) | undefined
}

/** Attaches the instruments in the options. @throws what an `attach` throws, which is then thrown by `new RaftNode` */
export function attachInstruments<Node>(node: Node, options: ResolvedOptions, lifecycle: Lifecycle): void {
  const { id, logger, transport, stateMachine } = options
  for (const each of options.instrumentation as readonly WatchingInstrument<Node>[]) {
    const detach = each.attach?.(node)
    const observer = each[INTERNALS]?.({ id, logger, transport, stateMachine })
    if (typeof observer === 'object') lifecycle.watch(observer)
    if (typeof detach !== 'function') continue
    lifecycle.onStopped(() => {
      try {
        detach()
      } catch (error) {
        reportError(logger, { node: id, instrumentation: each.name }, 'Instrumentation failed', error)
      }
    })
  }
}
