// A position in the change feed. Besides the index it has the hash of all writes up to there, because a cluster that was
// restored from a backup uses the same indexes for other changes.
import { refuse, show } from '../../option-checks.js'
import type { Summary } from '../state/records.js'

export function cursorOf({ index, hash }: Summary): string {
  return `${index}-${hash.toString(16)}`
}

/** @throws RaftError RAFT_INVALID_OPTION */
export function parseCursor(cursor: unknown): Summary {
  const [, index, hash] = (typeof cursor === 'string' && /^(\d{1,16})-([\da-f]{1,8})$/.exec(cursor)) || []
  if (index === undefined || hash === undefined)
    refuse(`after is ${show(cursor)}: give the cursor of a change or snapshot`)
  return { index: Number(index), hash: Number.parseInt(hash, 16) }
}
