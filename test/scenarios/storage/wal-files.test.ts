// The WAL in a real directory: segment files that are blank, truncated or misnamed at startup, and calls that are still
// queued when the store is closed (H81, H88).
// @module-tag slow
import { readFile, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { BATCH_HEADER_BYTES } from '../../../src/stores/wal/batch.js'
import { WalLogStore } from '../../../src/stores/wal/index.js'
import { segmentName, UNFINISHED } from '../../../src/stores/wal/journal.js'
import { SEGMENT_HEADER_BYTES } from '../../../src/stores/wal/segment-header.js'
import { entries, entry } from '../../support/log-entries.js'
import { tempDirectory } from '../../support/temp-directory.js'

const SEGMENT_BYTES = 4096
/** One entry of this size fits in a segment, so segment n holds entry n. */
const ENTRY_BYTES = 2500
const ENTRIES = entries(1, 3, { term: 1, sizeBytes: ENTRY_BYTES })
const ALL = Number.MAX_SAFE_INTEGER

let directory = ''
beforeEach(() => {
  directory = tempDirectory('helios-wal-files-')
})

const pathOf = (segment: number): string => join(directory, segmentName(segment))

function createStore(): WalLogStore {
  const store = new WalLogStore({ directory, segmentBytes: SEGMENT_BYTES })
  onTestFinished(() => store.close())
  return store
}

describe('segment files at startup', () => {
  beforeEach(async () => {
    const store = createStore()
    await store.open()
    for (const each of ENTRIES) await store.write({ entries: [each] })
    await store.close()
  })

  // Parity: C load.* zero-filled
  test.each([segmentName(4), UNFINISHED])(
    'the WAL keeps its entries and accepts more if the preallocated file %s holds only zeros',
    async (name) => {
      await writeFile(join(directory, name), new Uint8Array(SEGMENT_BYTES))
      const next = entry(4, 1, ENTRY_BYTES)
      const store = createStore()
      await store.open()
      await store.write({ entries: [next] })
      await store.close()

      await store.open()
      expect(await store.read(1, ALL, ALL)).toEqual([...ENTRIES, next])
    },
  )

  // Parity: C load.* incomplete format; C load.* incomplete preamble; C load.* incomplete batch header
  // Parity: C load.* incomplete batch data
  test.each([
    ['the segment header', 4],
    ["a batch's length field", SEGMENT_HEADER_BYTES + 6],
    ["a batch's checksum", SEGMENT_HEADER_BYTES + BATCH_HEADER_BYTES - 2],
    ["an entry's payload", ENTRY_BYTES / 2],
  ])('the WAL refuses to open if its last segment was truncated inside %s', async (_, sizeBytes) => {
    await truncate(pathOf(3), sizeBytes)

    const message = expect.stringContaining(segmentName(3))
    await expect(createStore().open()).rejects.toMatchObject({ code: 'RAFT_CORRUPTION', message })
    expect(await readFile(pathOf(3))).toHaveLength(sizeBytes)
  })

  // Parity: C load.* bad index
  test("the WAL refuses to open if a segment file holds another segment's entries", async () => {
    await writeFile(pathOf(1), await readFile(pathOf(2)))

    const message = expect.stringContaining(segmentName(1))
    await expect(createStore().open()).rejects.toMatchObject({ code: 'RAFT_CORRUPTION', message })
  })
})

describe('overlapping calls', () => {
  // Parity: C append.* cancel
  test('closing the WAL completes a pending write, and rejects a later write without storing it', async () => {
    const store = createStore()
    await store.open()

    const outcomes = await Promise.allSettled([
      store.write({ entries: ENTRIES }),
      store.close(),
      store.write({ entries: [entry(4, 1)] }),
    ])

    const fulfilled = { status: 'fulfilled' }
    expect(outcomes).toMatchObject([fulfilled, fulfilled, { reason: { code: 'RAFT_STOPPED' } }])
    await store.open()
    expect(await store.read(1, ALL, ALL)).toEqual(ENTRIES)
  })

  // Parity: C append.* barrier; C truncate.*
  test('the WAL performs overlapping appends, compactions and truncations in call order', async () => {
    const store = createStore()
    await store.open()
    const completed: number[] = []

    const calls = [
      ...ENTRIES.map((each) => store.write({ entries: [each] })),
      store.compact(1),
      store.write({ entries: [entry(2, 2)] }),
    ]
    await Promise.all(calls.map((call, at) => call.then(() => completed.push(at))))

    expect(completed).toEqual([0, 1, 2, 3, 4])
    await store.close()
    expect(await store.open()).toMatchObject({ firstIndex: 2, lastIndex: 2 })
    expect(await store.read(2, ALL, ALL)).toEqual([entry(2, 2)])
  })
})
