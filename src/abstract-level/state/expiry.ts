// Deletes the keys that have expired. Reads skip them already, so a backlog only delays the feed and the free space.
import { withPrefix } from '../keys.js'
import { EXTENDED_OVERLAY } from './catalog.js'
import type { Draft } from './draft.js'
import { decodeRecord } from './extended-values.js'
import { EXPIRIES, EXTENDED, parseExpiryKey, resumePoint } from './system-keys.js'

/** Deletes one step's worth of expired keys. @throws LevelError */
export async function expireKeys(draft: Draft): Promise<void> {
  const { firstExpiry, now } = draft.header
  if (firstExpiry === null || draft.catalog.nextExpiry > now) return
  const { entries, isAll } = await draft.readStep({ ...withPrefix(EXPIRIES), gte: firstExpiry })
  for (const [stored, sealed] of entries) {
    const { expiresAt, key } = parseExpiryKey(stored)
    if (expiresAt > now) return draft.updateHeader({ firstExpiry: resumePoint(stored) })
    draft.set(stored, null)
    draft.set(EXTENDED + key, null)
    draft.removeChunks(key, decodeRecord(sealed, 0))
    // A committed upload may have replaced the key already.
    const overlays = draft.catalog.overlaysOf(key)
    if (overlays.every((each) => each === EXTENDED_OVERLAY || draft.read(each.prefix + key) === undefined)) {
      draft.changes.set(key, null)
    }
  }
  draft.updateHeader({ firstExpiry: isAll ? null : resumePoint(entries.at(-1)?.[0] ?? firstExpiry) })
}
