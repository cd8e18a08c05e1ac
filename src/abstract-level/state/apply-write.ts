// Applies the commands of a ReplicatedLevel (see `write-command.ts`) to a draft.
import { LEVEL_LIMITS } from '../limits.js'
import type { Action, Batch, Conflicts, DecodedCommand } from '../write-command.js'
import type { Draft } from './draft.js'
import { expireKeys } from './expiry.js'
import { find, fingerprintOf } from './extended-values.js'
import { backfill, retain, trim } from './history.js'
import { markKeys, setDeadlines } from './late-expiry.js'
import type { Summary } from './records.js'
import {
  abortMismatched,
  abortUpload,
  advanceUploads,
  commitUpload,
  newUpload,
  nextUpload,
  openUpload,
  stagePart,
} from './uploads.js'

const EMPTY: Batch = { conditions: [], writes: [] }

/** Returns the result that `Action` describes. @param position - the state's summary before the entry */
export function applyWrite({ format, action, batches }: DecodedCommand, draft: Draft, position: Summary): unknown {
  if (format === 2 && draft.catalog.header === null) draft.updateHeader({})
  if (format === 3 && draft.catalog.format !== 3) draft.updateHeader({ format })
  const [batch = EMPTY] = batches
  switch (action.type) {
    case 'write':
      return applyBatches(draft, batches)
    case 'stage':
      return stage(draft, action, batch)
    case 'commit':
      return commit(draft, action, batch)
    case 'abort': {
      const upload = openUpload(draft, action)
      if (upload !== undefined) abortUpload(draft, upload)
      return null
    }
    case 'retain':
      if (action.replaces || draft.catalog.infoOf(action.database).history === null) {
        retain(draft, action.database, action.sizeBytes, position)
      }
      abortMismatched(draft, action.database)
      return null
    case 'backfill':
      backfill(draft, action.database, action.positions, batches)
      return null
    case 'tick':
      return tick(draft, action.merges === true)
    case 'mark':
      return markKeys(draft, batch.writes)
    case 'expire':
      setDeadlines(draft, action.markedAt, batch.writes)
      return null
  }
}

function applyBatches(draft: Draft, batches: readonly Batch[]): Conflicts {
  const conflicts: [number, number][] = []
  batches.forEach((batch, at) => {
    const failed = failedCondition(draft, batch)
    if (failed !== -1) conflicts.push([at, failed])
    else for (const pair of batch.writes) draft.write(pair)
  })
  return conflicts
}

function failedCondition(draft: Draft, { conditions }: Batch): number {
  return conditions.findIndex(([key, expected]) => {
    const found = fingerprintOf(find(key, draft.catalog, draft.read))
    return found === null || expected === null ? found !== expected : !found.equals(expected)
  })
}

function stage(draft: Draft, action: Extract<Action, { type: 'stage' }>, { writes }: Batch): number | null {
  const [first] = writes
  const upload = action.id === 0 && first !== undefined ? newUpload(draft, first[0]) : openUpload(draft, action)
  if (upload === undefined) return null
  stagePart(draft, upload, writes)
  return upload.id
}

function commit(draft: Draft, action: Extract<Action, { type: 'commit' }>, batch: Batch): Conflicts | null {
  const given = openUpload(draft, action)
  // A history may also end by eviction, without a `retain` command.
  if (given !== undefined) abortMismatched(draft, given.database)
  const upload = openUpload(draft, action)
  if (upload === undefined) return null
  const failed = failedCondition(draft, batch)
  if (failed === -1) commitUpload(draft, upload)
  else abortUpload(draft, upload)
  return failed === -1 ? [] : [[0, failed]]
}

async function tick(draft: Draft, merges: boolean): Promise<boolean> {
  draft.updateHeader({ tickedAt: draft.timestamp })
  await advanceUploads(draft, merges)
  await expireKeys(draft)
  for (const database of draft.header.trimming.slice(0, 1)) {
    const { history } = draft.catalog.infoOf(database)
    if (history !== null) trim(draft, database, history, LEVEL_LIMITS.stepKeys)
  }
  const { catalog, header, timestamp } = draft
  return nextUpload(draft, merges) !== undefined || catalog.nextExpiry <= timestamp || header.trimming.length > 0
}
