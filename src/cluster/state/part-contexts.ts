// The context that each part of the state (locks, maps and so on) gets with a command. The objects are reused across
// log entries, because allocating one per part would cost more than applying most commands.
import type { ApplyContext } from '../../interfaces/state-machine.js'
import { DEFAULT_LIMITS, type StateLimits } from './budgets.js'
import { fitsInShare } from './memory-share.js'
import type { PartContext, StatePart } from './part.js'
import { BUDGETS_VERSION, FEATURES } from './versions.js'

type AnyPart = StatePart<never, unknown>
type ReusedContext = { -readonly [Key in keyof PartContext]: PartContext[Key] }

/** The replicated values that all parts of the state (locks, maps and so on) share. */
interface Shared {
  readonly heapBytes: () => number
  readonly nextToken: (timestamp: number) => number
}

export class PartContexts {
  readonly all: { readonly part: AnyPart; readonly context: ReusedContext }[] = []
  readonly #timed: PartContexts['all']
  readonly #contexts = new Map<AnyPart, PartContext>()

  constructor(parts: readonly AnyPart[], { heapBytes, nextToken }: Shared) {
    for (const part of parts) {
      const context: ReusedContext = {
        index: 0,
        term: 0,
        timestamp: 0,
        version: 1,
        limits: DEFAULT_LIMITS,
        nextToken: () => nextToken(context.timestamp),
        fitsInMemory: (bytes) =>
          heapBytes() + bytes <= context.limits.memoryBytes ||
          (context.version >= BUDGETS_VERSION && fitsInShare(part, bytes, context.limits)),
      }
      this.all.push({ part, context })
      this.#contexts.set(part, context)
    }
    this.#timed = this.all.filter(({ part }) => part.takeDue !== undefined)
  }

  /**
   * Returns whether the contexts already describe this log entry, because an earlier command of the same entry was just
   * applied. From state version 4, an entry can have several commands.
   */
  continues({ index, timestamp, version }: ApplyContext, limits: StateLimits): boolean {
    const last = this.all[0]?.context
    if (last?.index !== index || last.version < FEATURES.batches.version) return false
    return last.timestamp === timestamp && last.version === version && last.limits === limits
  }

  /** Updates every part's context for the log entry that is about to be applied. */
  begin({ index, term, timestamp, version = 1 }: ApplyContext, limits: StateLimits): void {
    for (const { context } of this.all) {
      context.index = index
      context.term = term
      context.timestamp = timestamp
      context.version = version
      context.limits = limits
    }
  }

  /** Lets each part of the state process its due work, such as expired keys and delayed jobs. */
  takeDue(): void {
    for (const { part, context } of this.#timed) part.takeDue?.(context)
  }

  of(part: AnyPart): PartContext {
    return this.#contexts.get(part) as PartContext
  }
}
