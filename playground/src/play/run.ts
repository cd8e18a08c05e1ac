// A run that the page can show: simulated on the page, or recorded.
import type { NodeId } from 'helios-raft/core'
import type { Moment } from '../story/moment.js'
import type { Flight } from '../world/network.js'

/** Size limit for a trace that the page saves or opens. A typical simulator run is a few MiB. */
export const MAX_TRACE_BYTES = 64 * 1024 * 1024
/** The limit as the page states it. */
export const TRACE_LIMIT = `${MAX_TRACE_BYTES / 1024 / 1024} MiB`

export interface Run {
  readonly moments: readonly Moment[]
  /** The moments that have narration. */
  readonly tellings: readonly Moment[]
  /** The moment of the first violation, even if it has been dropped from `moments`; null if there is none. */
  readonly firstViolation: Moment | null
  /** How many earlier moments have been dropped. */
  readonly forgotten: number
  /** Sorted by `sentAt`. */
  readonly flights: readonly Flight[]
  /** End time in ms; Infinity for a live run. */
  readonly endsAt: number
  /** Simulates up to `atMs`. A no-op for a recorded run. */
  extendTo(atMs: number): void
  /** Simulates one more event. Returns false if there is none. */
  extend(): boolean
}

/** Returns the messages in flight at `atMs`. */
export function flightsAt({ flights }: Run, atMs: number): readonly Flight[] {
  const inFlight: Flight[] = []
  // Search backwards, and stop after 500 finished messages: no earlier message can still be in flight.
  for (let at = flights.length - 1, old = 0; at >= 0 && old < 500; at--) {
    const flight = flights[at] as Flight
    if (flight.endsAt <= atMs) old += 1
    else if (flight.sentAt <= atMs) inFlight.push(flight)
  }
  return inFlight
}

/** Returns the index of the last moment at or before `atMs`, counted from the start of the run. */
export function momentAt({ moments, forgotten }: Run, atMs: number): number {
  let low = 0
  let high = moments.length - 1
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if ((moments[middle] as Moment).atMs <= atMs) low = middle
    else high = middle - 1
  }
  return forgotten + low
}

export const nodeNames = (count: number): readonly NodeId[] => Array.from({ length: count }, (_, at) => `n${at + 1}`)
