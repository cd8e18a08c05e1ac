// Writes to a log store as a node does: sequential durable batches, with concurrent compaction. Also provides a raw
// writer of the same number of bytes, as the disk's upper bound.
import { randomBytes } from 'node:crypto'
import { constants } from 'node:fs'
import { open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { LogEntry, LogStore } from 'helios-raft'
import { NODE_OPEN_OPTIONS } from '../base/node-open-options.js'
import { importFrom, THIS_CHECKOUT } from '../cluster/checkouts.js'
import { randomPayloads } from '../measure/payloads.js'

const { levelStorage } = await importFrom(THIS_CHECKOUT, './level')
const { walStorage } = await importFrom(THIS_CHECKOUT, './wal')

export const LOG_STORES = {
  level: (directory: string): LogStore => levelStorage({ directory }).logStore,
  wal: (directory: string): LogStore => walStorage({ directory }).logStore,
}
export type LogStoreName = keyof typeof LOG_STORES

export const ENTRY_BYTES = 256
/** Per-record overhead, in the more compact of the two formats. */
const HEADER_BYTES = 32
const TRAILING_ENTRIES = 10_000
const RECYCLED_BYTES = 16 * 1024 * 1024

/** Writes batches of entries durably. */
export interface Writer {
  write(entryCount: number): Promise<void>
  close(): Promise<void>
}

export async function storeWriter(store: LogStore): Promise<Writer> {
  let { lastIndex, firstIndex } = await store.open(NODE_OPEN_OPTIONS)
  let compaction: Promise<void> = Promise.resolve()
  const payload = randomPayloads(ENTRY_BYTES)
  return {
    async write(entryCount) {
      const entries = Array.from({ length: entryCount }, (_, at): LogEntry => {
        const data = payload()
        return { index: lastIndex + 1 + at, term: 1, type: 'command', timestamp: 0, data }
      })
      await store.write({ entries })
      lastIndex += entryCount
      if (lastIndex - firstIndex < 2 * TRAILING_ENTRIES) return
      firstIndex = lastIndex - TRAILING_ENTRIES
      await compaction
      compaction = store.compact(firstIndex)
    },
    async close() {
      await compaction
      await store.close()
    },
  }
}

/** Creates a baseline writer that uses O_DSYNC on a preallocated file. */
export async function bareWriter(directory: string): Promise<Writer> {
  const path = join(directory, 'bare')
  const fresh = await open(path, 'w')
  await fresh.write(Buffer.alloc(RECYCLED_BYTES))
  await fresh.sync()
  await fresh.close()
  const file = await open(path, constants.O_WRONLY | constants.O_DSYNC)
  const source = randomBytes(1024 * 1024)
  let position = 0
  return {
    async write(entryCount) {
      const length = entryCount * (ENTRY_BYTES + HEADER_BYTES)
      if (position + length > RECYCLED_BYTES) position = 0
      await file.write(source, 0, length, position)
      position += length
    },
    async close() {
      await file.close()
      await rm(path)
    },
  }
}
