// How snapshot content is written to disk. Syncs are kept small, because log writes have to wait for each one.
import type { FileHandle } from 'node:fs/promises'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { SYNC_BYTES } from '../../../src/stores/files/snapshot-sink.js'
import { WriteBehind } from '../../../src/stores/files/write-behind.js'

const LIMIT = 512 * 1024

/** An in-memory file that records how many bytes each sync flushed. */
function memoryFile() {
  const bytes = new Uint8Array(16 * LIMIT)
  const synced: number[] = []
  let dirty = 0
  const handle = {
    write: async (from: Uint8Array, offset: number, length: number, position: number) => {
      bytes.set(from.subarray(offset, offset + length), position)
      dirty += length
      return { bytesWritten: length }
    },
    datasync: async () => {
      synced.push(dirty)
      dirty = 0
    },
  } as unknown as FileHandle
  return { handle, bytes, synced, dirty: () => dirty }
}

it.each([1_000, 64 * 1024, LIMIT, 3 * LIMIT + 5])(
  'the snapshot file writer (WriteBehind) syncs after at most 512 KiB when it is given chunks of %d bytes',
  { tags: 'slow' },
  async (size) => {
    const file = memoryFile()
    const content = new WriteBehind(file.handle, { position: 7, syncBytes: SYNC_BYTES.local })
    const count = Math.ceil((4 * LIMIT) / size)
    for (let at = 0; at < count; at++) await content.append(new Uint8Array(size).fill(1 + (at % 255)))
    await content.flush()
    expect(Math.max(...file.synced, file.dirty())).toBeLessThanOrEqual(LIMIT)
    expect(file.synced.length).toBeGreaterThanOrEqual(3)
    for (let at = 0; at < count; at++) {
      const chunk = file.bytes.subarray(7 + at * size, 7 + (at + 1) * size)
      expect(chunk.every((byte) => byte === 1 + (at % 255))).toBe(true)
    }
    expect(file.bytes[7 + count * size]).toBe(0)
  },
)

it('the snapshot file writer (WriteBehind) returns before a large chunk is fully on disk, and reports a disk error on the next call', async () => {
  const file = memoryFile()
  let fail = (_: Error): void => {}
  const syncs = [Promise.resolve(), new Promise<void>((_, reject) => (fail = reject))]
  const content = new WriteBehind({ ...file.handle, datasync: () => syncs.shift()! } as FileHandle, {
    position: 0,
    syncBytes: LIMIT,
  })
  await content.append(new Uint8Array(2 * LIMIT))
  fail(new Error('the disk is full'))
  await expect(content.flush()).rejects.toThrow('the disk is full')
})

it('the snapshot file writer (WriteBehind) keeps writing during a sync, and blocks when the next sync is due', async () => {
  const file = memoryFile()
  let finishSync = (): void => {}
  const stalled = new Promise<void>((resolve) => (finishSync = resolve))
  const datasync = () => file.handle.datasync().then(() => stalled)
  const content = new WriteBehind({ ...file.handle, datasync } as FileHandle, { position: 0, syncBytes: 3 * LIMIT })
  const appending = content.append(new Uint8Array(10 * LIMIT))
  await nextTurn()
  expect([file.synced, file.dirty()]).toEqual([[3 * LIMIT], 3 * LIMIT])
  finishSync()
  await appending
  await content.flush()
  expect([file.synced, file.dirty()]).toEqual([[3 * LIMIT, 3 * LIMIT, 3 * LIMIT], LIMIT])
})
