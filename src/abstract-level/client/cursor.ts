// A cursor is a position in the change feed: a log index, and the hash of all writes up to that index. The hash is
// needed because a cluster that was restored from a backup reuses indexes for different changes.
import { refuse, show } from '../../option-checks.js'
import type { Summary } from '../state/records.js'

export function cursorOf({ index, hash }: Summary): string {
  return `${index}-${hash.toString(16)}`
}

/** Parses a change feed cursor. @throws RaftError RAFT_INVALID_OPTION */
export function parseCursor(cursor: unknown): Summary {
  const [, index, hash] = (typeof cursor === 'string' && /^(\d{1,16})-([\da-f]{1,8})$/.exec(cursor)) || []
  if (index === undefined || hash === undefined)
    refuse(`after is ${show(cursor)}: give the cursor of a change or snapshot`)
  return { index: Number(index), hash: Number.parseInt(hash, 16) }
}
