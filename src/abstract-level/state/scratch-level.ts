// A LevelDB for data that no restart needs. Its writes aren't synced, and its files are never opened a second time.
// It is optional work, so it refuses writes that would use the node's disk reserve.
import { rm } from 'node:fs/promises'
import type { ReserveOptions } from '../../node/layer-access.js'
import { retryOnExhaustion } from '../../stores/files/exhaustion.js'
import { lacksFiles } from '../../stores/level/failures.js'
import { loadLevel } from '../../stores/level/load-level.js'
import type { Database, Operation } from './database.js'
import { writeEncoded } from './encoded-writes.js'
import { levelTables } from './level-tables.js'

/** LevelDB's default size of a table. */
const TABLE_BYTES = 2 * 1024 * 1024

/** Creates the database in `location`. Closing it deletes it. @throws LevelDB's errors */
export function openScratchLevel(location: string, reserve: ReserveOptions): Promise<Database> {
  return retryOnExhaustion(async () => {
    const Level = await loadLevel('LevelState')
    const level = new Level<string, Buffer>(location, { keyEncoding: 'utf8', valueEncoding: 'buffer' })
    const destroy = async (): Promise<void> => {
      await level.close()
      await retryOnExhaustion(() => rm(location, { recursive: true, force: true }))
    }
    await level.open().catch(async (error: unknown) => {
      await destroy()
      throw error
    })
    const tables = levelTables(location, { ...reserve, level: () => level, tableBytes: TABLE_BYTES })
    const write = async (operations: readonly Operation[]): Promise<void> => {
      const space = await tables.space()
      const sizeBytes = operations.reduce((sum, each) => sum + (each.type === 'put' ? each.value.length : 0), 0)
      if (space.freeBytes - sizeBytes < space.reserveBytes) {
        throw new Error(`${space.freeBytes} bytes are free on the disk, and its reserve is ${space.reserveBytes}`)
      }
      await writeEncoded(level, operations, {})
    }
    return { reader: level, tables, write, close: destroy, destroy }
  }, lacksFiles)
}
