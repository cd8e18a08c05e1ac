// Decides whether a closing voter leaves the votes to the voters that keep running, because they would have no majority
// otherwise. When it closes, scaling down looks the same as stopping the whole cluster. But a cluster that has shrunk
// can restart only with its last voters, whereas one that hasn't can restart with any majority. So the cluster shrinks
// only if the other absent voters have been away for a while.
import { failureTolerance } from '../../node/rules/failure-tolerance.js'
import type { MemberHealth } from './member-health.js'
import type { Presence } from './presence.js'

/** How much earlier the other absent voters must have closed, as a fraction of `aliveMs` and at least in ms. */
const PAUSE = 0.25
const MIN_PAUSE_MS = 1_000
/**
 * The same, as a multiple of `aliveMs`, for a process whose `members` option lists at least `LISTED_MEMBERS`. Such a
 * cluster is meant to keep its size, and is often stopped by hand. It also applies to a voter that fell silent.
 */
const LONG_PAUSE = 4
const LISTED_MEMBERS = 3

export interface ShrinkContext {
  /** Id of the closing process. */
  readonly id: string
  readonly presence: Pick<Presence, 'hasClosed' | 'silentMs'>
  readonly aliveMs: number
  /** The number of initial members in the closing process's `members` option. */
  readonly initialMemberCount: number
  /** How long ago the process began to close, in ms. A slow shutdown doesn't count toward the pause. */
  readonly closingMs: number
}

/** Returns the voters to demote, in order and ending with the closing process; empty if the voters should stay. */
export function votersToRetire(seen: readonly MemberHealth[], context: ShrinkContext): readonly string[] {
  const { id, presence, aliveMs, initialMemberCount, closingMs } = context
  const voters = seen.filter(({ votes }) => votes)
  const keepsRunning = (voter: MemberHealth): boolean => voter.isResponsive && voter.id !== id
  if (!voters.some((voter) => voter.id === id) || failureTolerance(voters, keepsRunning) >= 0) return []
  // A tiebreaker must not end up with the only up-to-date copy.
  if (!voters.some((voter) => keepsRunning(voter) && voter.tags?.leadership !== 'avoid')) return []
  const hasLeft = (other: string): boolean => {
    const isShort = presence.hasClosed(other) && initialMemberCount < LISTED_MEMBERS
    const pauseMs = presence.silentMs(other) - closingMs
    return pauseMs >= (isShort ? Math.max(MIN_PAUSE_MS, PAUSE * aliveMs) : LONG_PAUSE * aliveMs)
  }
  const absent = voters.filter((voter) => !voter.isResponsive && voter.id !== id).map((voter) => voter.id)
  return absent.every(hasLeft) ? [...absent, id] : []
}
