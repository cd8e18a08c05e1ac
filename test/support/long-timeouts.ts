// Timings for tests on real disks that need no election, so that a busy machine can't cause one or fail a call.

/** A new cluster and a leadership transfer don't wait for the election timeout. A restarted cluster does. */
export const STABLE_LEADER = { electionTimeoutMs: 10_000, heartbeatIntervalMs: 50 } as const

/** Options for a call whose deadline only detects a hang. */
export const PATIENT = { timeoutMs: 60_000 } as const
