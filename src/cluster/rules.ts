// The safety-critical decisions of the cluster layer, as pure functions. Tests and the simulator substitute faulty
// versions and must detect them.
import type { MemberHealth } from './members/member-health.js'
import { votersToRetire } from './members/shrinking.js'
import { wantedVoters } from './members/wanted-voters.js'

export interface ClusterRules {
  /**
   * Returns the start of a process's lease, given a heartbeat sent at `sentAt` and acknowledged at `answeredAt`. Other
   * nodes measure the process's timeout from when they applied the heartbeat, which is between those two times.
   */
  leaseBegins(times: { readonly sentAt: number; readonly answeredAt: number }): number
  /** Returns the lease duration, allowing for a local clock that runs slower than the leader's. */
  leaseMs(aliveMs: number, maxClockDriftRatio: number): number
  /** Returns whether a process has been silent too long. `heardAt` is when this node applied its last heartbeat. */
  isSilent(times: { readonly heardAt: number; readonly now: number; readonly aliveMs: number }): boolean
  /**
   * Returns whether a stalled process should stop sending heartbeats, so that the cluster reassigns its locks, roles
   * and jobs. `idleChecks` counts the consecutive checks (six per `aliveMs`) that found a leader but no progress.
   * Progress means applying at least one entry, and all entries that were committed when the count began.
   */
  isStalled(facts: { readonly hasLease: boolean; readonly idleChecks: number }): boolean
  /** Returns the voters that the closing voter `id` demotes so that the others keep a majority. */
  votersToRetire(memberHealth: readonly MemberHealth[], id: string): readonly string[]
  /** Returns the ids of the members that should vote, or null if nothing should change. */
  wantedVoters(memberHealth: readonly MemberHealth[], voterTarget: number): readonly string[] | null
}

export const clusterRules: ClusterRules = {
  leaseBegins: ({ sentAt }) => sentAt,
  leaseMs: (aliveMs, maxClockDriftRatio) => aliveMs / (1 + maxClockDriftRatio),
  isSilent: ({ heardAt, now, aliveMs }) => now - heardAt >= aliveMs,
  isStalled: ({ hasLease, idleChecks }) => !hasLease && idleChecks >= 3,
  votersToRetire,
  wantedVoters,
}
