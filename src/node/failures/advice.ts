// Advice that errors share with the log and `diagnose`.

/** For a filling session table. Worded to follow a colon or a comma. */
export const SESSION_LIMIT_ADVICE =
  "wait until sessions expire, and give new ones a shorter ttlMs or smaller results; close a session only if it isn't an idempotency key, which a retry would then run again"
