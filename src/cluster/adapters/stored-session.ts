// A session as its map holds it, and how two states of one session relate. Pure, except for the wall clock.

export interface Stored {
  /** Both as JSON. */
  readonly data: string
  readonly cookie: string
  /** Wall clock, ms since 1970. */
  readonly until: number
}

/** Of a cookie that was kept as JSON. */
interface Times {
  readonly expires?: string | null
  readonly originalMaxAge?: number | null
}

/** The fields of a cookie that change with each request. */
const TIMES = ['expires', 'originalExpires', 'originalMaxAge']
/** express-session computes `originalMaxAge` from the clock again at each request, so it may lose this much, ms. */
const MAX_AGE_DRIFT_MS = 100

/** The key ends by log time, which doesn't advance without a majority. */
export function isCurrent({ until }: Stored): boolean {
  return until > Date.now()
}

/** Whether the cookie is the same, except for an expiry that is no earlier. */
export function isRenewal(stored: Stored, next: Stored): boolean {
  return next.until >= stored.until && settingsOf(stored) === settingsOf(next)
}

/** Whether the cookie and its `maxAge` are the same, and its end is earlier only because it was counted from an earlier moment. */
export function isOvertaken(stored: Stored, next: Stored): boolean {
  if (next.until >= stored.until || settingsOf(stored) !== settingsOf(next)) return false
  const maxAgeOf = ({ cookie }: Stored): number => (JSON.parse(cookie) as Times).originalMaxAge ?? Number.NaN
  return Math.abs(maxAgeOf(stored) - maxAgeOf(next)) <= MAX_AGE_DRIFT_MS
}

/** What stays the same from one request to the next. That includes whether the cookie has an end at all. */
function settingsOf({ cookie }: Stored): string {
  const fields = JSON.parse(cookie) as Times
  return JSON.stringify([Boolean(fields.expires), Object.entries(fields).filter(([name]) => !TIMES.includes(name))])
}

export function sessionOf({ data, cookie }: Stored): object {
  return { ...(JSON.parse(data) as object), cookie: JSON.parse(cookie) as unknown }
}
