// A cursor is a position in the change feed: a log index, and the hash of all writes up to that index. The hash is
// needed because a cluster that was restored from a backup reuses indexes for different changes. A database's history
// can verify only the positions of its own changes, so a cursor between two such changes also names the earlier change.
import { refuse, show } from '../../base/option-checks.js'
import type { Summary } from '../state/records.js'

export interface Cursor {
  readonly position: Summary
  /** The database's last change up to `position`. */
  readonly anchor: Summary
}

const POSITION = String.raw`(\d{1,16})-([\da-f]{1,8})`
const CURSOR = new RegExp(String.raw`^${POSITION}(?:\.${POSITION})?$`)

export function cursorOf(position: Summary, anchor: Summary = position): string {
  const text = `${position.index}-${position.hash.toString(16)}`
  return anchor.index === position.index ? text : `${text}.${cursorOf(anchor)}`
}

/** Parses a change feed cursor. @throws RaftError RAFT_INVALID_OPTION */
export function parseCursor(cursor: unknown): Cursor {
  const [, index, hash, anchorIndex = index, anchorHash = hash] =
    (typeof cursor === 'string' && CURSOR.exec(cursor)) || []
  if (index === undefined) refuse(`after is ${show(cursor)}: give the cursor of a change or snapshot`)
  return { position: summaryOf(index, hash), anchor: summaryOf(anchorIndex, anchorHash) }
}

function summaryOf(index: string | undefined, hash = ''): Summary {
  return { index: Number(index), hash: Number.parseInt(hash, 16) }
}
