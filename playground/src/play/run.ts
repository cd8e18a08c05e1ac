// A run that the page can show: simulated on the page, or recorded.
import type { NodeId } from 'helios-raft/core'
import type { Moment } from '../story/moment.js'
import type { Flight } from '../world/network.js'

export interface Run {
  readonly moments: readonly Moment[]
  /** The moments that have a sentence. */
  readonly tellings: readonly Moment[]
  /** How many earlier moments have been dropped. */
  readonly forgotten: number
  /** Sorted by `sentAt`. */
  readonly flights: readonly Flight[]
  /** When it ends, ms; Infinity for never. */
  readonly endsAt: number
  /** Simulates up to that time. Does nothing in a recorded run. */
  extendTo(atMs: number): void
  /** Simulates one more event. False if there is none. */
  extend(): boolean
}

/** The messages in flight at that time. */
export function flightsAt({ flights }: Run, atMs: number): readonly Flight[] {
  const aloft: Flight[] = []
  // Search backwards. No message stays in flight while 500 later ones end.
  for (let at = flights.length - 1, old = 0; at >= 0 && old < 500; at--) {
    const flight = flights[at] as Flight
    if (flight.endsAt <= atMs) old += 1
    else if (flight.sentAt <= atMs) aloft.push(flight)
  }
  return aloft
}

/** The last moment up to that time, counted from the start of the run. */
export function momentAt({ moments, forgotten }: Run, atMs: number): number {
  let [low, high] = [0, moments.length - 1]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if ((moments[middle] as Moment).atMs <= atMs) low = middle
    else high = middle - 1
  }
  return forgotten + low
}

export const nodeNames = (count: number): readonly NodeId[] => Array.from({ length: count }, (_, at) => `n${at + 1}`)
