// Formats numbers, sizes and times for reading.
import { count, short } from '../../node/reporting/number-text.js'

export { bytes, count } from '../../node/reporting/number-text.js'

/** Stands for a value that is unknown or doesn't apply. */
export const UNKNOWN = '–'

const SECOND = 1_000
const MINUTE = 60 * SECOND
const HOUR = 60 * MINUTE
const DAY = 24 * HOUR

/** Formats a count with its noun, as in `1 entry` or `2,000 entries`. */
export function counted(value: number, one: string, many: string): string {
  return `${count(value)} ${value === 1 ? one : many}`
}

export function duration(ms: number): string {
  if (ms < SECOND) return `${short(ms)} ms`
  if (ms < MINUTE) return `${short(ms / SECOND)} s`
  if (ms < HOUR) return `${Math.floor(ms / MINUTE)} min`
  return ms < 2 * DAY ? `${Math.floor(ms / HOUR)} h` : `${Math.floor(ms / DAY)} days`
}

/** Formats a UTC time as `17:03:22`, with the date unless it is today. */
export function moment(atMs: number, nowMs: number): string {
  const [day = '', time = ''] = new Date(atMs).toISOString().split('T')
  return `${new Date(nowMs).toISOString().startsWith(day) ? '' : `${day} `}${time.slice(0, 8)}`
}
