// Writes batches so that a lost one is noticed. When LevelDB opens, it skips a damaged record of its journal without an
// error, and keeps the later ones. So each batch replaces the marker of the one before it: a gap leaves two markers.
import { RaftError } from 'helios-raft'
import type { Database } from './level-folders.js'

export type Change = { type: 'put'; key: Buffer; value: Buffer } | { type: 'del'; key: Buffer }

/** The number of batches so far. Only the first batch creates the marker `FIRST`, which is never removed. */
const COUNT = Buffer.from('n')
const FIRST = Buffer.from('w')
const MARKERS = { gte: FIRST, lt: Buffer.from('x') }

const marker = (count: number): Buffer => Buffer.from(`w${count}`)

/** One call at a time. It syncs, because after a power cut LevelDB may lose an unsynced write and keep a later one. */
export async function writeBatch(db: Database, changes: readonly Change[]): Promise<void> {
  const count = Number(db.getSync(COUNT)?.toString() ?? 0)
  const value = Buffer.from(String(count + 1))
  const markers: Change[] = [
    { type: 'put', key: COUNT, value },
    { type: 'put', key: marker(count + 1), value },
    count === 0 ? { type: 'put', key: FIRST, value } : { type: 'del', key: marker(count) },
  ]
  await db.batch([...changes, ...markers], { sync: true })
}

/** Rejects if a batch other than the last ones is missing. The node notices those by their receipts. */
export async function checkBatches(db: Database): Promise<void> {
  const keys = await db.keys({ ...MARKERS, limit: 3 }).all()
  if (keys.length === 0 || (keys.length === 2 && keys[0]?.equals(FIRST))) return
  throw new RaftError('RAFT_CORRUPTION', `LevelDB has dropped a damaged write from its journal in ${db.location}`)
}
