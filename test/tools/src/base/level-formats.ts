// Chooses and detects the format of a LevelDB log. Only a database that the library manages gets batch records, so a
// test of them must check that it got them.
import { BATCH_VERSION } from '../../../../dist/codec/batch-record.js'
import type { LogStore } from '../../../../dist/interfaces/log-store.js'
import type { NodeLogOpenOptions } from '../../../../dist/interfaces/node-log-options.js'
import { BYTES, type LevelDatabase } from '../../../../dist/stores/level/database.js'
import { endOf, keyOf, TABLE } from '../../../../dist/stores/level/keys.js'
import { LevelDirectory } from '../../../../dist/stores/level/level-directory.js'

/** Makes every `open` of the store create a log with or without batch records, whatever its caller passes. */
export function withFormat(store: LogStore, format: Pick<NodeLogOpenOptions, 'allowsBatchRecords'>): LogStore {
  const open = store.open.bind(store)
  store.open = (options) => open({ ...options, ...format })
  return store
}

/** Returns whether a value of the entry table is a batch record. */
export function isBatchRecord(record: Uint8Array): boolean {
  return record[0] === BATCH_VERSION
}

/** Counts the batch records of an open database. */
export async function countBatchRecords(database: LevelDatabase): Promise<number> {
  const iterator = database.iterator({ ...BYTES, gte: keyOf(TABLE.entry, 0), lt: endOf(TABLE.entry) })
  let count = 0
  try {
    for (let page = await iterator.nextv(100); page.length > 0; page = await iterator.nextv(100)) {
      count += page.filter(([, record]) => isBatchRecord(record)).length
    }
  } finally {
    await iterator.close()
  }
  return count
}

/** Counts the batch records in the directory of a closed `levelStorage`, and changes nothing there. */
export async function countBatchRecordsIn(directory: string): Promise<number> {
  const database = new LevelDirectory(directory)
  await database.openLog({ readOnly: true })
  return await countBatchRecords(database).finally(() => database.close())
}
