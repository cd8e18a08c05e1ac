// Gives a deadline to keys that `execute` wrote with `ttlMs` before format 3. That takes two log entries, because the
// state doesn't record when a key was written, and a key that was written again must not expire. The first entry marks
// the keys with an expiry that is never reached, which any later write removes. Its proposer has then seen every write
// up to the mark, and lists the keys that are unchanged in the second.
import type { Pair } from '../write-command.js'
import type { Draft } from './draft.js'
import { bytesOf, ExtendedValue, readValue } from './extended-values.js'

/** A mark is this log time plus the index of its entry. No time to live reaches it. */
const NEVER = 2 ** 51

/** Marks each key that exists and doesn't expire. Returns the entry's index. @throws LevelError */
export function markKeys(draft: Draft, keys: readonly Pair[]): number {
  draft.isMarking = true
  // Replace an earlier mark too, because its proposer may have stopped.
  for (const [key] of keys) replaceExpiry(draft, key, NEVER + draft.index, (old) => old === 0 || old >= NEVER)
  return draft.index
}

/** Sets the deadline of each key that still has the mark of the entry `markedAt`. @throws LevelError */
export function setDeadlines(draft: Draft, markedAt: number, keys: readonly Pair[]): void {
  for (const [key, , details] of keys) {
    if (details !== undefined) replaceExpiry(draft, key, -details.expiry, (old) => old === NEVER + markedAt)
  }
}

/** @param isReplaced - gets the log time at which the key expires, or 0 */
function replaceExpiry(draft: Draft, key: string, expiresAt: number, isReplaced: (old: number) => boolean): void {
  const value = readValue(key, draft.catalog, draft.read)
  if (value === undefined || !isReplaced(value instanceof ExtendedValue ? -value.record.expiry : 0)) return
  const bytes = bytesOf(value)
  draft.write([key, bytes, { expiry: -expiresAt, sizeBytes: bytes.length, offset: 0 }])
}
