// The backoff between automatic handovers of leadership. It must grow, or leadership would never settle when every
// voter has the same problem (H125). Each reason for a handover keeps its own wait.

export interface BackoffPolicy {
  readonly factor: number
  readonly maxMs: number
}

/** Returns the wait that follows `waitMs`. A wait that the options made longer than the cap stays as it is. */
export function nextBackoffMs(waitMs: number, { factor, maxMs }: BackoffPolicy): number {
  return Math.max(waitMs, Math.min(factor * waitMs, maxMs))
}
