// The decisions that the safety of this layer depends on, as pure functions. Tests and the simulator substitute wrong
// ones, and must notice.
import type { MemberHealth } from './members/member-health.js'
import { wantedVoters } from './members/wanted-voters.js'

export interface ClusterRules {
  /**
   * The start of a process's lease, after a beat that it sent at `sentAt` was answered at `answeredAt`. Others count
   * from when they applied that beat, which is in between.
   */
  leaseBegins(times: { readonly sentAt: number; readonly answeredAt: number }): number
  /** How long it counts, by a clock that may be slower than the leader's. */
  leaseMs(aliveMs: number, maxClockDriftRatio: number): number
  /** Whether a process was silent for too long: `heardAt` is when its last beat was applied on the node that asks. */
  isSilent(times: { readonly heardAt: number; readonly now: number; readonly aliveMs: number }): boolean
  /** Who should vote; null if all stays as it is. */
  wantedVoters(seen: readonly MemberHealth[], wanted: number): readonly string[] | null
}

export const clusterRules: ClusterRules = {
  leaseBegins: ({ sentAt }) => sentAt,
  leaseMs: (aliveMs, maxClockDriftRatio) => aliveMs / (1 + maxClockDriftRatio),
  isSilent: ({ heardAt, now, aliveMs }) => now - heardAt >= aliveMs,
  wantedVoters,
}
