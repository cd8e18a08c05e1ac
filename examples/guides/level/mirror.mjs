// Keeps a Map equal to a database. It loads a snapshot, and follows the change feed from that snapshot's position. After
// an outage it continues from the last cursor. If the feed reports that changes were missed, it starts over.
import { setTimeout as sleep } from 'node:timers/promises'

export async function mirror(db, copy, signal) {
  let after
  while (!signal.aborted) {
    try {
      after ??= await reload(db, copy)
      for await (const { cursor, operations } of db.changes({ after, signal })) {
        for (const { type, key, value } of operations) type === 'put' ? copy.set(key, value) : copy.delete(key)
        after = cursor
      }
      return
    } catch (error) {
      if (error.code === 'LEVEL_FEED_GAP') after = undefined
      else if (!error.retryable) throw error
      console.warn(`${after === undefined ? 'reloading' : 'resuming'}: ${error.message}`)
      await sleep(100)
    }
  }
}

async function reload(db, copy) {
  await db.open() // unlike other calls, snapshot doesn't wait for that
  const snapshot = db.snapshot()
  try {
    const cursor = await snapshot.cursor() // the first one starts the history, so take it before a long read
    const entries = await db.iterator({ snapshot }).all()
    copy.clear()
    for (const [key, value] of entries) copy.set(key, value)
    return cursor
  } finally {
    await snapshot.close()
  }
}
