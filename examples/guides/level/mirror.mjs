// Keeps a Map equal to a database. It loads a snapshot, and follows the change feed from that snapshot's position. If
// the feed reports that changes were missed, it starts over.
export async function mirror(db, copy, signal) {
  while (!signal.aborted) {
    try {
      for await (const { operations } of db.changes({ after: await reload(db, copy), signal }))
        for (const { type, key, value } of operations) type === 'put' ? copy.set(key, value) : copy.delete(key)
      return
    } catch (error) {
      if (error.code !== 'LEVEL_FEED_GAP') throw error
      console.warn(`reloading: ${error.message}`)
    }
  }
}

async function reload(db, copy) {
  await db.open() // unlike other calls, snapshot doesn't wait for that
  const snapshot = db.snapshot()
  try {
    const entries = await db.iterator({ snapshot }).all()
    copy.clear()
    for (const [key, value] of entries) copy.set(key, value)
    return await snapshot.cursor()
  } finally {
    await snapshot.close()
  }
}
