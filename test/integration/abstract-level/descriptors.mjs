// Exhausts the process's file descriptors while a LevelState commits, and while it opens tables for reads, and prints
// the results. The descriptors are freed once the LevelState starts waiting to retry.
import { randomBytes } from 'node:crypto'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Level } from 'level'
import '../stores/descriptors/no-reserve.mjs'

const { LevelState } = await import('helios-raft/abstract-level')
const { openBare } = await import('./bare-state.mjs')
const [, , folder] = process.argv
const held = []
let waits = 0

function takeAll() {
  try {
    for (;;) held.push(openSync(process.execPath, 'r'))
  } catch (error) {
    if (error.code !== 'EMFILE') throw error
  }
}
const freeAll = () => held.splice(0).forEach((file) => closeSync(file))
const { setTimeout: original } = globalThis
globalThis.setTimeout = (run, ms) => {
  // A 20 ms timer is the retry delay of `retryOnExhaustion`.
  if (ms === 20 && ++waits % 3 === 0) freeAll()
  return original(run, ms)
}

class Reading extends LevelState {
  execute(key, transaction) {
    return transaction.database('db', { valueEncoding: 'buffer' }).get(key)?.length
  }
}

const manifest = () => readFileSync(join(folder, 'db-0', 'CURRENT'), 'latin1')
const SIZE = 512 * 1024
const keys = Array.from({ length: 80 }, (_, at) => `k${at + 10}`)
let opened = await openBare(folder, { State: Reading })
const firstManifest = manifest()
for (const key of keys) {
  await opened.db.put(key, randomBytes(SIZE), { valueEncoding: 'buffer' })
  // Use up the file descriptors at around 16 MiB of writes, when LevelDB must open a new journal.
  if (key >= 'k38' && key <= 'k45') takeAll()
  await opened.commit()
  freeAll()
}
const result = { wasReopened: manifest() !== firstManifest }

// Compact the data into several tables, so that opening the state leaves most of them unopened.
await opened.state.disk.close()
const level = new Level(join(folder, 'db-0'), { maxFileSize: 4 << 20 })
await level.compactRange('\x00', '\x7f')
// Wait until LevelDB's background compaction has shrunk level 1 below 10 MiB. If it continued during the test, it would
// change which tables are open, and could free a file descriptor after `takeAll`.
const levelOneMiB = () => Number(/^ +1 +\d+ +(\d+)/m.exec(level.getProperty('leveldb.stats'))?.[1] ?? 0)
while (levelOneMiB() >= 10) await new Promise((resolve) => original(resolve, 1))
await level.close()

/** Runs a read without free file descriptors. Returns its result, and whether it had to wait. */
async function starved(read) {
  await opened.state.disk.close()
  opened = await openBare(folder, { State: Reading })
  const waitsBefore = waits
  takeAll()
  const outcome = await read().catch((error) => error.code)
  freeAll()
  return opened.reports.length > 0 ? 'reported as corruption' : [outcome, waits > waitsBefore]
}
result.command = await starved(() => opened.apply('k60'))
result.get = await starved(async () => (await opened.db.get('k60', { valueEncoding: 'buffer' })).length)
result.range = await starved(() => opened.db.keys({ gte: 'k60', limit: 1 }).all())
result.keys = (await opened.db.keys().all()).length
await opened.state.disk.close()
console.log(JSON.stringify(result))
