// Compares what a node's folder holds at two moments. Closing a log appends an empty batch to its files, so the log is
// compared by its contents, and every other file by its bytes.
import { createHash } from 'node:crypto'
import { lstatSync, readdirSync, readFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { walStorage } from 'helios-raft/wal'

/**
 * Returns what `work` has added, changed or removed: the names of files, and `the log`.
 * @param {string} folder - that of a `walStorage`, which no process uses before or after `work`
 * @param {() => Promise<unknown>} work
 */
export async function changesBy(folder, work) {
  const before = await hashesIn(folder)
  await work()
  const after = await hashesIn(folder)
  return [...new Set([...before.keys(), ...after.keys()])].filter((name) => before.get(name) !== after.get(name))
}

async function hashesIn(folder) {
  const log = hashOf(JSON.stringify(await readLog(folder)))
  const isCompared = (name) => !name.startsWith(`wal${sep}`) && lstatSync(join(folder, name)).isFile()
  const names = readdirSync(folder, { recursive: true }).filter(isCompared)
  return new Map([['the log', log], ...names.map((name) => [name, hashOf(readFileSync(join(folder, name)))])])
}

async function readLog(directory) {
  const { logStore } = walStorage({ directory })
  try {
    const log = await logStore.open()
    const entries = []
    while (log.firstIndex + entries.length <= log.lastIndex) {
      entries.push(...(await logStore.read(log.firstIndex + entries.length, log.lastIndex, 1_000_000)))
    }
    return { log, entries }
  } finally {
    await logStore.close()
  }
}

function hashOf(data) {
  return createHash('sha256').update(data).digest('hex')
}
