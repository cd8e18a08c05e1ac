// Makes `close` wait for the running calls of `update` and `transact`. They can't be abstract-level resources, because
// those are closed only when the database already refuses the reads and writes that the calls still have to make.
import type { AbstractOpenOptions } from 'abstract-level'
import { until } from './conflict-retries.js'
import { hasFunctions } from './hook-options.js'
import type { Link } from './link.js'
import { checkOptions } from './misplaced-options.js'

/** A database or one of its sublevels. */
interface Level {
  readonly parent?: Level | null
  readonly status: string
  readonly hooks: { readonly postopen: object }
}

export class RunningCalls {
  readonly #link: Link
  readonly #calls = new Map<Promise<unknown>, Level>()
  /** For a database or sublevel whose `close` is waiting: resolves when its last `open` or `close` may begin. */
  readonly #turns = new Map<Level, Promise<unknown>>()

  constructor(link: Link) {
    this.#link = link
  }

  /** Settles like `call`. Until then, closing `level` or one of its parents waits. */
  add<T>(level: Level, call: Promise<T>): Promise<T> {
    this.#calls.set(call, level)
    return call.finally(() => this.#calls.delete(call))
  }

  /**
   * Calls `close` once the calls that are running now have settled. Later calls aren't refused, because they may be
   * nested in those. The wait ends after the timeout, because a call's function may hang, or itself await `close`.
   */
  close(level: Level, close: () => Promise<void>): Promise<void> {
    const { clock, timeoutMs } = this.#link
    const calls = [...this.#calls].filter(([, each]) => isPartOf(each, level)).map(([call]) => call)
    return this.#inOrder(
      level,
      close,
      calls.length === 0 ? null : until(clock, clock.now() + timeoutMs, Promise.allSettled(calls)),
    )
  }

  /** Checks the options, and calls `open` after any `close` that is waiting, so that the later of the two decides. */
  open(level: Level, options: AbstractOpenOptions | undefined, open: () => Promise<void>): Promise<void> {
    try {
      checkOptions('open', options, this.#link, { hasHook: hasFunctions(level.hooks.postopen) })
    } catch (error) {
      return Promise.reject(error)
    }
    // abstract-level sets `passive` in its own calls, on which a running call may depend.
    return options?.passive === undefined ? this.#inOrder(level, open, null) : open()
  }

  #inOrder(level: Level, change: () => Promise<void>, wait: Promise<void> | null): Promise<void> {
    // Return abstract-level's own promise. With one more microtask, a caller would see the status of the next call.
    if (wait === null && !this.#turns.has(level)) return change()
    const turn = Promise.all([this.#turns.get(level), wait])
    this.#turns.set(level, turn)
    return turn.then(() => {
      if (this.#turns.get(level) === turn) this.#turns.delete(level)
      return change()
    })
  }
}

function isPartOf(level: Level | null | undefined, ancestor: Level): boolean {
  return level !== null && level !== undefined && (level === ancestor || isPartOf(level.parent, ancestor))
}
