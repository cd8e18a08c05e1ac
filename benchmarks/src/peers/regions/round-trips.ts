// The distances between the three members of `bench:peers --regions`, and what follows from them: the timings, and the
// least time that a write can take.
import { parseNumberFlag, UsageError } from '../../base/command-line.js'
import type { RoundTripMatrix } from '../../cluster/delayed-links.js'
import type { Timings } from '../../cluster/region-process.js'

/** In ms. */
export type RoundTrips = readonly [ab: number, ac: number, bc: number]

export const MEMBERS = ['a', 'b', 'c'] as const
export type MemberName = (typeof MEMBERS)[number]
export const LEADER: MemberName = 'a'
export const FAR: MemberName = 'c'
/** The two members of each round trip. */
export const PAIRS = [
  ['a', 'b'],
  ['a', 'c'],
  ['b', 'c'],
] as const

/** That of `presets.wan`, and etcd's default. */
const MIN_ELECTION_TIMEOUT_MS = 1_000

/** @throws UsageError unless the text is three round trips with commas */
export function parseRoundTrips(text: string): RoundTrips {
  const range = { least: 1, most: 500, isWhole: true }
  const [ab, ac, bc, ...rest] = text.split(',').map((each) => parseNumberFlag('round-trips', each, range))
  if (ab !== undefined && ac !== undefined && bc !== undefined && rest.length === 0) return [ab, ac, bc]
  throw new UsageError(`--round-trips is '${text}': give three, for a-b, a-c and b-c, such as 80,80,80`)
}

export function matrixOf([ab, ac, bc]: RoundTrips): RoundTripMatrix {
  return [
    [0, ab, ac],
    [ab, 0, bc],
    [ac, bc, 0],
  ]
}

/** The timings that docs/how-to/run-in-production.md advises: ten round trips, and a fifth of that. */
export function timingsOf(roundTrips: RoundTrips): Timings {
  const electionTimeoutMs = Math.max(MIN_ELECTION_TIMEOUT_MS, 10 * Math.max(...roundTrips))
  return { electionTimeoutMs, heartbeatIntervalMs: electionTimeoutMs / 5 }
}

/** The member's round trip to the leader, plus the leader's to its nearest follower. */
export function minimumWriteMs([ab, ac]: RoundTrips, member: MemberName): number {
  return { a: 0, b: ab, c: ac }[member] + Math.min(ab, ac)
}
