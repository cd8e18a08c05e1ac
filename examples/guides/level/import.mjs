// Copies an existing LevelDB into a ReplicatedLevel, and verifies the copy. Stop the program that uses the source, and
// run this in one process, on a target that nothing else uses yet. It copies bytes, so encodings and sublevels are
// preserved. After an interruption, run it again: it continues after the last key that arrived.
import { Level } from 'level'

const BYTES = { keyEncoding: 'buffer', valueEncoding: 'buffer' }
const BATCH_BYTES = 256 * 1024 // well below limits.commandBytes

export async function importLevel(folder, db, report = console.log) {
  const source = new Level(folder, { ...BYTES, createIfMissing: false })
  await source.open()
  try {
    await copy(source, db, report)
    report(`verified ${await verify(source, db)} entries`)
  } finally {
    await source.close()
  }
}

async function copy(source, db, report) {
  const [last] = await db.keys({ ...BYTES, reverse: true, limit: 1 }).all()
  let batch = []
  let batchBytes = 0
  let count = 0
  const flush = async () => {
    await db.batch(batch, BYTES)
    report(`copied ${(count += batch.length)} entries`)
    batch = []
    batchBytes = 0
  }
  for await (const [key, value] of source.iterator(last === undefined ? {} : { gt: last })) {
    const bytes = key.length + value.length + 64 // an allowance for the framing and the database's name
    if (batch.length > 0 && batchBytes + bytes > BATCH_BYTES) await flush()
    batch.push({ type: 'put', key, value })
    batchBytes += bytes
  }
  await flush()
}

async function verify(source, db) {
  const originals = source.iterator()
  const copies = db.iterator(BYTES)
  try {
    for (let count = 0; ; count++) {
      const original = await originals.next()
      const copied = await copies.next()
      if (original === undefined && copied === undefined) return count
      const isSame = original && copied && original[0].equals(copied[0]) && original[1].equals(copied[1])
      if (!isSame) throw new Error(`entry ${count + 1} differs: clear the target and import again`)
    }
  } finally {
    await Promise.all([originals.close(), copies.close()])
  }
}
