// Loads the output of `helios-raft export --database NAME` into any Level database. Each line is a `put` operation, with
// its key and value in UTF-8 or base64. A key that expires has its remaining lifetime as `ttlMs`.
import { open } from 'node:fs/promises'

export async function importLines(file, db) {
  const batch = []
  let size = 0
  for await (const line of (await open(file)).readLines()) {
    batch.push(JSON.parse(line))
    size += line.length
    if (size < 250_000) continue
    await db.batch(batch.splice(0))
    size = 0
  }
  await db.batch(batch)
}
