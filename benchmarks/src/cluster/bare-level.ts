// The disk of the bare-level baseline: the least that a log in LevelDB must do for a durable write. It never verifies
// or removes anything.
import type { Level } from 'level'
import type { Save } from './bare-node.js'

const KEY_DIGITS = 12

/** Saves with one synced batch, which has a put for each frame, under ascending keys. `database` must be open. */
export function syncedBatches(database: Level<string, Buffer>): Save {
  let frameCount = 0
  return (bytes, done) => {
    const batch = database.batch()
    for (let at = 0; at < bytes.length; at += bytes.readUInt32LE(at)) {
      frameCount += 1
      batch.put(String(frameCount).padStart(KEY_DIGITS, '0'), bytes.subarray(at, at + bytes.readUInt32LE(at)))
    }
    // A rejection ends the process, and with it the measurement.
    void batch.write({ sync: true }).then(done)
  }
}
