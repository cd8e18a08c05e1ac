// Recent events, newest first. The list is bounded, however long the node runs.

/** The type of a timeline event. Each type has its own icon on the page. */
export type EventKind = 'leader' | 'election' | 'members' | 'snapshot' | 'trouble' | 'relief'

export interface PageEvent {
  /** Wall clock, ms since 1970. */
  readonly atMs: number
  /**
   * Set only if the event's exact time is unknown: the event happened between `afterMs` and `atMs`. Null means at any
   * time before `atMs`.
   */
  readonly afterMs?: number | null
  readonly kind: EventKind
  readonly text: string
  /**
   * Consecutive events with the same topic are merged, so that repeated elections don't push out everything else. Null never merges.
   */
  readonly topic: string | null
}

/** When an event happened. */
export type When = Pick<PageEvent, 'atMs' | 'afterMs'>

/**
 * If two observations are at most this many ms apart, an event between them is shown with an exact time. An open page
 * refreshes every two to three seconds.
 */
const EXACT_MS = 4_000

/** Returns the time to show for an event between two observations. `afterMs` is null if there is no earlier one. */
export function between({ afterMs, atMs }: Required<When>): When {
  return afterMs !== null && atMs - afterMs <= EXACT_MS ? { atMs } : { atMs, afterMs }
}

interface HeldEvent extends PageEvent {
  /** Number of consecutive occurrences. */
  readonly times: number
}

const MAX_EVENTS = 40

export class Timeline {
  #events: readonly HeldEvent[] = []

  get events(): readonly HeldEvent[] {
    return this.#events
  }

  add(event: PageEvent): void {
    // Insert by time, because an event may be detected after later ones.
    const at = this.#events.findIndex(({ atMs }) => atMs <= event.atMs)
    const before = at < 0 ? this.#events.length : at
    const earlier = this.#events[before]
    const isRepeated = earlier !== undefined && event.topic !== null && earlier.topic === event.topic
    const held = { ...event, times: isRepeated ? earlier.times + 1 : 1 }
    const others = this.#events.slice(isRepeated ? before + 1 : before)
    this.#events = [...this.#events.slice(0, before), held, ...others].slice(0, MAX_EVENTS)
  }
}
