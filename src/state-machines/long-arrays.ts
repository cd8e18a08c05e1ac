// Recognizes a long array that holds nothing but its elements, without listing its keys. That would create a string per
// element, and take ten times as long as encoding a number. Only the list shows a non-enumerable property, so a snapshot
// omits one on a long array, except under the test harness.
import { processWide } from '../base/process-wide.js'

/** The keys of an array with at most this many elements are always listed. */
export const MAX_LISTED_ELEMENTS = 128

/** Counts the harness's runs in progress. A snapshot's context can't tell, because a wrapper may not pass it on. */
export const arrayChecks: { runCount: number } = processWide('array-checks', () => ({ runCount: 0 }))

/** Whether a value is a long array without a hole, a symbol or an enumerable named property. False under the harness. */
export function isLongPlainArray(value: object): boolean {
  if (!Array.isArray(value) || value.length <= MAX_LISTED_ELEMENTS || arrayChecks.runCount > 0) return false
  if (Object.getPrototypeOf(value) !== Array.prototype) return false
  // Without this, a named property could make up for a hole in the count below.
  for (let at = 0; at < value.length; at++) if (!(at in value)) return false
  return Object.values(value).length === value.length && Object.getOwnPropertySymbols(value).length === 0
}
