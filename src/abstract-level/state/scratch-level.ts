// A LevelDB for data that no restart needs. Its writes aren't synced, and its files are never opened a second time.
import { rm } from 'node:fs/promises'
import { Level } from 'level'
import { retryOnExhaustion } from '../../stores/files/exhaustion.js'
import { lacksFiles } from '../../stores/level/failures.js'
import type { Database } from './database.js'
import { writeEncoded } from './guarded-level.js'

/** Creates the database in `location`. Closing it deletes it. @throws LevelDB's errors */
export function openScratchLevel(location: string): Promise<Database> {
  return retryOnExhaustion(async () => {
    const level = new Level<string, Buffer>(location, { keyEncoding: 'utf8', valueEncoding: 'buffer' })
    const destroy = async (): Promise<void> => {
      await level.close()
      await retryOnExhaustion(() => rm(location, { recursive: true, force: true }))
    }
    await level.open().catch(async (error: unknown) => {
      await destroy()
      throw error
    })
    return { reader: level, write: (operations) => writeEncoded(level, operations, {}), close: destroy, destroy }
  }, lacksFiles)
}
