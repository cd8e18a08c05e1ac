// An EventEmitter that isolates listener failures. If a listener throws or its promise rejects, the emitter isn't
// affected, and the other listeners still get the event (H99, H100, H101).
import { EventEmitter } from 'eventemitter3'
import { isPromise } from '../../base/values.js'

type AnyListener = (...args: never[]) => unknown

/** Emits like eventemitter3, but a listener's error goes to `onListenerError`. */
export abstract class GuardedEmitter<Events extends object> extends EventEmitter<Events> {
  /** Maps each listener to its error-catching wrapper, so that `off` can remove the wrapper that `on` added. */
  readonly #guards = new WeakMap<AnyListener, AnyListener>()
  readonly #originals = new WeakMap<AnyListener, AnyListener>()

  /** Called when a listener throws or rejects. Must not throw. */
  protected abstract onListenerError(error: unknown): void

  override on<Name extends EventEmitter.EventNames<Events>>(
    event: Name,
    listener: EventEmitter.EventListener<Events, Name>,
    context?: unknown,
  ): this {
    return super.on(event, this.#guard(listener), context)
  }

  override addListener<Name extends EventEmitter.EventNames<Events>>(
    event: Name,
    listener: EventEmitter.EventListener<Events, Name>,
    context?: unknown,
  ): this {
    return this.on(event, listener, context)
  }

  override once<Name extends EventEmitter.EventNames<Events>>(
    event: Name,
    listener: EventEmitter.EventListener<Events, Name>,
    context?: unknown,
  ): this {
    return super.once(event, this.#guard(listener), context)
  }

  override off<Name extends EventEmitter.EventNames<Events>>(
    event: Name,
    listener?: EventEmitter.EventListener<Events, Name>,
    context?: unknown,
    once?: boolean,
  ): this {
    return this.removeListener(event, listener, context, once)
  }

  override removeListener<Name extends EventEmitter.EventNames<Events>>(
    event: Name,
    listener?: EventEmitter.EventListener<Events, Name>,
    context?: unknown,
    once?: boolean,
  ): this {
    return super.removeListener(event, listener === undefined ? undefined : this.#guard(listener), context, once)
  }

  override listeners<Name extends EventEmitter.EventNames<Events>>(
    event: Name,
  ): EventEmitter.EventListener<Events, Name>[] {
    return super.listeners(event).map((guard) => (this.#originals.get(guard) ?? guard) as typeof guard)
  }

  #guard<Listener extends AnyListener>(listener: Listener): Listener {
    // eventemitter3 calls its own methods internally, so `listener` may already be one of our error-catching wrappers.
    if (this.#originals.has(listener) || typeof listener !== 'function') return listener
    const held = this.#guards.get(listener)
    if (held !== undefined) return held as Listener
    const report = (error: unknown) => this.onListenerError(error)
    const guard = function (this: unknown, ...args: unknown[]): void {
      try {
        const result = listener.apply(this, args as never[])
        if (isPromise(result)) result.catch(report)
      } catch (error) {
        report(error)
      }
    }
    this.#guards.set(listener, guard)
    this.#originals.set(guard, listener)
    return guard as unknown as Listener
  }
}
