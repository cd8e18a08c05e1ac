// Advice that errors share with the log and `diagnose`.

/** For members whose states differ. It gives no repair steps: in another order than the manual's, they destroy the right state. */
export const KEEP_COPIES_ADVICE =
  "Keep a copy of each member's data, and restart nothing: the majority may be wrong, and a restart can destroy the right state. Follow docs/reference/state-machine.md#detect-divergence"

/** For a filling session table. Worded to follow a colon or a comma. */
export const SESSION_LIMIT_ADVICE =
  "wait until sessions expire, and give new ones a shorter ttlMs or smaller results; close a session only if it isn't an idempotency key, which a retry would then run again"
