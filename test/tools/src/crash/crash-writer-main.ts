// The process that `npm run crash` kills: `crash-writer-main.js STORE DIRECTORY [WRITES [wait]]`. Continues the
// numbered log and prints the number of each write once it is acknowledged, one per line. After WRITES writes it closes
// the store and exits; with `wait` it prints `idle` instead, and leaves the store open until it is killed.
import { setTimeout as wait } from 'node:timers/promises'
import { CRASH_STORES } from './crash-stores.js'
import { lastNumber, NumberedLog } from './numbered-log.js'

const IDLE_MS = 1_500
const [name = '', directory = '', writes = 'Infinity', end = 'close'] = process.argv.slice(2)
const make = CRASH_STORES[name]
if (make === undefined) throw new Error(`there is no store '${name}'`)
const { logStore } = make(directory)
const log = NumberedLog.after(await lastNumber(logStore, await logStore.open()))
const last = log.number + Number(writes)
let compaction = Promise.resolve()
while (log.number < last) {
  const { batch, compactTo } = log.next()
  await logStore.write(batch)
  process.stdout.write(`${log.number}\n`)
  if (compactTo === null) continue
  await compaction
  // Runs concurrently with the next writes, as in a node.
  compaction = logStore.compact(compactTo)
}
await compaction
if (end === 'wait') {
  // Long enough for the store's background work.
  await wait(IDLE_MS)
  process.stdout.write('idle\n')
  await wait(2 ** 31 - 1)
}
await logStore.close()
