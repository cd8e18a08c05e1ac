// Intercepts the batches that this process gives to LevelDB. SIGKILL leaves the page cache intact, so it can't reveal a
// missing sync; counting the batches with and without `sync` does, provided that LevelDB honours that option.
import { dirname } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { Level } from 'level'

/**
 * Returns a function that gives the completed batches of the databases in a state's folder.
 * @param {() => number} delayMs - how long the next batch waits, as on a slow disk
 * @returns {(folder: string) => { synced: number, unsynced: number }}
 */
export function watchLevelWrites(delayMs) {
  const counts = new Map()
  const countsOf = (folder) => ({ synced: 0, unsynced: 0, ...counts.get(folder) })
  const write = Level.prototype._batch
  Level.prototype._batch = async function (operations, options) {
    const ms = delayMs()
    if (ms > 0) await pause(ms)
    await write.call(this, operations, options)
    const folder = dirname(this.location)
    const updated = countsOf(folder)
    // On macOS a LevelState syncs the journal itself instead of passing `sync`, so count every batch as synced.
    updated[options.sync === true || process.platform === 'darwin' ? 'synced' : 'unsynced'] += 1
    counts.set(folder, updated)
  }
  return countsOf
}
