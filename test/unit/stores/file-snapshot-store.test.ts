// FileSnapshotStore's guarantees beyond the SnapshotStore contract: crash recovery, corruption, and which files remain
// in the directory.
import fs, { readFileSync, writeFileSync } from 'node:fs'
import { readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { sha256 } from '../../../src/codec/sha256.js'
import { FileSnapshotStore } from '../../../src/stores/files/index.js'
import { READ_CHUNK_BYTES } from '../../../src/stores/files/snapshot-file.js'
import { encodeHeader, FIXED_HEADER_BYTES } from '../../../src/stores/files/snapshot-header.js'
import { SYNC_BYTES } from '../../../src/stores/files/snapshot-sink.js'
import { collect, contentOf, metaAt, writeAll } from '../../../src/testing/suites/snapshot-fixture.js'
import { bySize } from '../../support/test-size.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { withoutFileThreads } from '../../support/without-file-threads.js'

const SEVERAL_CHUNKS_BYTES = 3.5 * READ_CHUNK_BYTES

let directory = ''
beforeEach(() => {
  directory = tempDirectory('helios-snapshots-')
})

const make = () => new FileSnapshotStore({ directory })
const rejection = async (promise: Promise<unknown>) =>
  await promise.then(
    () => 'resolved',
    (error: unknown) => error,
  )
const names = async () => (await readdir(directory)).sort()
const nameAt = (index: number, sequence: number) =>
  `snapshot-${String(index).padStart(16, '0')}-${String(sequence).padStart(16, '0')}.snapshot`

async function commit(store: FileSnapshotStore, index: number, content: Uint8Array) {
  const sink = await store.create(metaAt(index))
  await writeAll(sink, content)
  return await sink.commit()
}

describe('FileSnapshotStore directory', () => {
  // Parity: H FileSS_Retention; H FileSS_Cancel
  test('after commits and aborts, the snapshot directory contains only the latest snapshot', async () => {
    const store = make()
    await commit(store, 5, contentOf(100, 1))
    await commit(store, 9, contentOf(100, 2))
    await commit(store, 7, contentOf(100, 3))
    await (await store.create(metaAt(12))).abort()
    expect(await names()).toEqual([nameAt(9, 2)])
  })

  test('a replaced snapshot file is deleted when its last reader finishes', async () => {
    const store = make()
    const old = await commit(store, 5, contentOf(SEVERAL_CHUNKS_BYTES, 1))
    const reads = [old.read()[Symbol.asyncIterator](), old.read()[Symbol.asyncIterator]()]
    for (const read of reads) await read.next()
    await commit(store, 9, contentOf(100, 2))
    expect(await names()).toEqual([nameAt(5, 1), nameAt(9, 2)])
    await reads[0]?.return?.()
    expect(await names()).toEqual([nameAt(5, 1), nameAt(9, 2)])
    await reads[1]?.return?.()
    expect(await names()).toEqual([nameAt(9, 2)])
    const error = await rejection(collect(old.read()))
    expect(error).toMatchObject({ code: 'RAFT_STALE', retryable: true })
  })

  // Parity: H FileSS_Ordering
  test('of two snapshots at the same index, the one committed later is the latest, even after a restart', async () => {
    const store = make()
    const source = { digest: sha256(contentOf(50, 2)), sizeBytes: 50 }
    const early = await store.create(metaAt(5))
    const late = await store.create(metaAt(5), source)
    await writeAll(late, contentOf(50, 2))
    await writeAll(early, contentOf(50, 1))
    await late.commit()
    await early.commit()
    for (const reopened of [store, make()]) {
      const latest = await reopened.latest()
      expect(await collect(latest?.read() ?? nothing())).toEqual(contentOf(50, 1))
    }
  })

  test('FileSnapshotStore removes temporary files left by a crash, but not snapshots or unrelated files', async () => {
    await commit(make(), 5, contentOf(100, 1))
    await writeFile(join(directory, 'local-0b9d9a3e-0000-4000-8000-000000000000.tmp'), 'half')
    await writeFile(join(directory, 'notes.txt'), 'mine')
    expect((await make().latest())?.meta.lastIncludedIndex).toBe(5)
    expect(await names()).toEqual(['notes.txt', nameAt(5, 1)])
  })

  test('FileSnapshotStore uses the new snapshot after a crash between publishing the new file and deleting the old file', async () => {
    await commit(make(), 5, contentOf(100, 1))
    const older = await readFile(join(directory, nameAt(5, 1)))
    const store = make()
    await commit(store, 9, contentOf(100, 2))
    await writeFile(join(directory, nameAt(5, 1)), older)
    const reopened = make()
    expect((await reopened.latest())?.meta.lastIncludedIndex).toBe(9)
    await commit(reopened, 10, contentOf(100, 3))
    expect(await names()).toEqual([nameAt(10, 3)])
  })

  test('FileSnapshotStore keeps a partly received snapshot across close(), and deletes it when a different snapshot starts to arrive', async () => {
    const store = make()
    const one = contentOf(1000, 1)
    const two = contentOf(1000, 2)
    const first = await store.create(metaAt(9), { digest: sha256(one), sizeBytes: 1000 })
    await first.write(one.subarray(0, 400))
    await store.create(metaAt(3))
    await store.close()
    expect(await names()).toHaveLength(1)
    const again = await store.create(metaAt(9), { digest: sha256(one), sizeBytes: 1000 })
    expect(again.writtenBytes).toBe(400)
    await store.close()
    await store.create(metaAt(9), { digest: sha256(two), sizeBytes: 1000 })
    expect(await names()).toEqual([`received-${Buffer.from(sha256(two)).toString('hex')}.partial`])
    await store.close()
  })

  test('at startup, FileSnapshotStore deletes a partly received snapshot unless it is newer than the latest complete snapshot', async () => {
    const content = contentOf(1000, 1)
    const source = { digest: sha256(content), sizeBytes: 1000 }
    const partial = `received-${Buffer.from(source.digest).toString('hex')}.partial`
    for (const [index, kept] of [
      [8, false],
      [9, false],
      [10, true],
    ] as const) {
      const store = make()
      const sink = await store.create(metaAt(index), source)
      await sink.write(content.subarray(0, 400))
      if (index === 8) await commit(store, 9, contentOf(100, 2))
      await store.close()
      expect(await names()).toContain(partial)
      expect((await store.latest())?.meta.lastIncludedIndex).toBe(9)
      expect((await names()).includes(partial)).toBe(kept)
      expect(await names()).toContain(nameAt(9, 1))
      await store.close()
    }
    const last = make()
    expect((await last.create(metaAt(10), source)).writtenBytes).toBe(400)
    await last.close()
  })

  test('a partial snapshot from before a restart is deleted by the first commit that is at least as new', async () => {
    const store = make()
    const sink = await store.create(metaAt(9), { digest: sha256(contentOf(1000, 1)), sizeBytes: 1000 })
    await sink.write(contentOf(400, 1))
    await store.close()
    const [partial] = await names()
    await commit(store, 8, contentOf(100, 2))
    expect(await names()).toEqual([partial, nameAt(8, 1)])
    await commit(store, 9, contentOf(100, 2))
    expect(await names()).toEqual([nameAt(9, 2)])
  })

  test('startup removes a partial snapshot with a torn header, but keeps one from a newer release', async () => {
    const content = contentOf(1000, 1)
    const store = make()
    const sink = await store.create(metaAt(9), { digest: sha256(content), sizeBytes: 1000 })
    await sink.write(content)
    await store.close()
    const [name = ''] = await names()
    const bytes = await readFile(join(directory, name))
    bytes[4] = 2
    await writeFile(join(directory, name), bytes)
    expect(await store.latest()).toBeNull()
    await store.close()
    expect(await names()).toEqual([name])
    await truncate(join(directory, name), FIXED_HEADER_BYTES - 1)
    expect(await store.latest()).toBeNull()
    await store.close()
    expect(await names()).toEqual([])
  })

  test('a resumed partial snapshot with a corrupt tail fails at commit and is deleted', async () => {
    const content = contentOf(1000, 1)
    const source = { digest: sha256(content), sizeBytes: 1000 }
    const store = make()
    const sink = await store.create(metaAt(9), source)
    await sink.write(content.subarray(0, 400))
    await store.close()
    const [name = ''] = await names()
    const bytes = await readFile(join(directory, name))
    await writeFile(join(directory, name), Buffer.concat([bytes, Buffer.alloc(100)]))
    const again = await store.create(metaAt(9), source)
    expect(again.writtenBytes).toBe(500)
    await again.write(content.subarray(500))
    expect(await rejection(again.commit())).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(await names()).toEqual([])
  })

  test('a partial snapshot whose background sync has failed is deleted when the store closes', async () => {
    withoutFileThreads()
    const datasync = vi.spyOn(fs, 'fdatasync').mockImplementationOnce((_, done) => done(new Error('EIO')))
    onTestFinished(() => datasync.mockRestore())
    const store = make()
    const sink = await store.create(metaAt(9), { digest: new Uint8Array(32), sizeBytes: 2 * SYNC_BYTES.received })
    await sink.write(new Uint8Array(SYNC_BYTES.received))
    await expect(store.close()).rejects.toThrow('EIO')
    expect(await names()).toEqual([])
  })

  test('a partial snapshot that is longer than the announced size restarts from offset 0', async () => {
    const content = contentOf(1000, 1)
    const source = { digest: sha256(content), sizeBytes: 1000 }
    const store = make()
    const sink = await store.create(metaAt(9), source)
    await sink.write(content)
    await store.close()
    const [name = ''] = await names()
    const bytes = await readFile(join(directory, name))
    await writeFile(join(directory, name), Buffer.concat([bytes, Buffer.alloc(100)]))
    const again = await store.create(metaAt(9), source)
    expect(again.writtenBytes).toBe(0)
    await again.write(content)
    await again.commit()
    expect(await collect((await make().latest())?.read() ?? nothing())).toEqual(content)
  })

  test('FileSnapshotStore refuses to write two local snapshots, or two received snapshots, at the same time (H56)', async () => {
    const store = make()
    const source = { digest: sha256(new Uint8Array()), sizeBytes: 0 }
    for (const sources of [undefined, source]) {
      const calls = await Promise.allSettled([store.create(metaAt(1), sources), store.create(metaAt(1), sources)])
      expect(calls.map((call) => call.status)).toEqual(['fulfilled', 'rejected'])
      expect(calls[1]).toMatchObject({ reason: { code: 'RAFT_INVARIANT' } })
    }
    await store.close()
  })
})

describe('FileSnapshotStore corruption', () => {
  test('FileSnapshotStore detects any bit flip in the newest snapshot file, and leaves the damaged file in place (H60)', {
    tags: 'slow',
    timeout: 360_000,
  }, async () => {
    await commit(make(), 5, contentOf(40, 1))
    const path = join(directory, nameAt(5, 1))
    const intact = readFileSync(path)
    // A stride of seven bits hits every byte at least once.
    const stride = bySize({ quick: 7, full: 1 })
    for (let bit = 0; bit < intact.length * 8; bit += stride) {
      const bytes = Buffer.from(intact)
      bytes.writeUInt8(bytes.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3)
      // Overwrite in place, because some file systems flush a truncated file on close.
      writeFileSync(path, bytes, { flag: 'r+' })
      const store = make()
      const reading = async () => await collect((await store.latest())?.read() ?? nothing())
      const error = await rejection(reading())
      // A bit flip in the version byte is indistinguishable from a newer release.
      const code = bit >> 3 === 4 ? 'RAFT_VERSION' : 'RAFT_CORRUPTION'
      expect(error, `bit ${bit}`).toMatchObject({ code })
      expect(String(error)).toContain(path)
      expect(readFileSync(path).equals(bytes), `bit ${bit}`).toBe(true)
      await store.close()
    }
  })

  test('FileSnapshotStore fails with RAFT_CORRUPTION if the newest snapshot file has the wrong length, instead of falling back to an older snapshot', async () => {
    await commit(make(), 5, contentOf(3000, 1))
    const older = await readFile(join(directory, nameAt(5, 1)))
    await commit(make(), 9, contentOf(3000, 2))
    await writeFile(join(directory, nameAt(5, 1)), older)
    const path = join(directory, nameAt(9, 2))
    const { length } = await readFile(path)
    for (const size of [length + 1, length - 1, length - 3000, FIXED_HEADER_BYTES + 5, FIXED_HEADER_BYTES, 10, 0]) {
      await truncate(path, size)
      expect(await rejection(make().latest()), `${size} bytes`).toMatchObject({ code: 'RAFT_CORRUPTION' })
      expect(await names()).toEqual([nameAt(5, 1), nameAt(9, 2)])
    }
  })

  test('reading a corrupt snapshot file from any offset fails with RAFT_CORRUPTION before the last chunk is returned', {
    tags: 'slow',
  }, async () => {
    await commit(make(), 5, contentOf(SEVERAL_CHUNKS_BYTES, 1))
    const path = join(directory, nameAt(5, 1))
    const bytes = await readFile(path)
    bytes.writeUInt8(
      bytes.readUInt8(bytes.length - SEVERAL_CHUNKS_BYTES + 1_000) ^ 1,
      bytes.length - SEVERAL_CHUNKS_BYTES + 1_000,
    )
    await writeFile(path, bytes)
    const snapshot = await make().latest()
    for (const offset of [0, SEVERAL_CHUNKS_BYTES / 2, SEVERAL_CHUNKS_BYTES - 1]) {
      let received = 0
      const reading = async () => {
        for await (const chunk of snapshot?.read(offset) ?? nothing()) received += chunk.byteLength
      }
      expect(await rejection(reading()), `from ${offset}`).toMatchObject({ code: 'RAFT_CORRUPTION' })
      expect(received).toBeLessThan(SEVERAL_CHUNKS_BYTES - offset)
    }
  })

  test('an intact snapshot file named after another index fails with RAFT_CORRUPTION', { tags: 'slow' }, async () => {
    await commit(make(), 5, contentOf(100, 1))
    await writeFile(join(directory, nameAt(8, 2)), await readFile(join(directory, nameAt(5, 1))))
    const error = await rejection(make().latest())
    expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(String(error)).toContain('it is the snapshot of index 5')
  })

  test('FileSnapshotStore fails with RAFT_CORRUPTION if a file is named as a finished snapshot but its header marks it as incomplete', async () => {
    const content = contentOf(10, 1)
    const header = encodeHeader({ meta: metaAt(5), sizeBytes: 10, digest: sha256(content), complete: false })
    await writeFile(join(directory, nameAt(5, 1)), Buffer.concat([header, content]))
    const error = await rejection(make().latest())
    expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(String(error)).toContain('it was never completed')
  })

  test('a corrupt older snapshot file does not affect latest()', async () => {
    await commit(make(), 9, contentOf(100, 1))
    await writeFile(join(directory, nameAt(5, 7)), 'rubbish')
    expect((await make().latest())?.meta.lastIncludedIndex).toBe(9)
  })
})

describe('FileSnapshotStore misuse', () => {
  test('FileSnapshotStore rejects an invalid option, meta, source or offset with a descriptive error', async () => {
    expect(() => new FileSnapshotStore({ directory: '' })).toThrow('give the path of a directory')
    const store = make()
    const meta = metaAt(5)
    const digest = new Uint8Array(32)
    const calls: readonly (readonly [Promise<unknown>, string])[] = [
      [store.create({ ...meta, lastIncludedIndex: 1.5 }), 'lastIncludedIndex is 1.5'],
      [store.create({ ...meta, configuration: undefined as never }), 'no list of members'],
      [store.create(meta, { digest: new Uint8Array(31), sizeBytes: 1 }), 'a digest of 31 bytes'],
      [store.create(meta, { digest, sizeBytes: -1 }), 'a size of -1 bytes'],
    ]
    for (const [call, message] of calls) {
      const error = await rejection(call)
      expect(error).toMatchObject({ code: 'RAFT_INVARIANT' })
      expect(String(error)).toContain(message)
    }
    const snapshot = await commit(store, 5, contentOf(10, 1))
    expect(() => snapshot.read(11)).toThrow("A snapshot of 10 bytes can't be read from offset 11")
  })

  test('oversized snapshot metadata fails with RAFT_TOO_LARGE and does not block the next sink', async () => {
    const store = make()
    const member = { id: 'a', address: 'x'.repeat(1024 * 1024), suffrage: 'voter' as const }
    const meta = { ...metaAt(5), configuration: { members: [member], votersOutgoing: [] } }
    expect(await rejection(store.create(meta))).toMatchObject({ code: 'RAFT_TOO_LARGE' })
    await commit(store, 5, contentOf(10, 1))
  })

  test('a snapshot writer rejects further calls with RAFT_STOPPED once it has been committed or its FileSnapshotStore is closed', async () => {
    const store = make()
    const sink = await store.create(metaAt(5))
    await sink.commit()
    expect(await rejection(sink.write(new Uint8Array(1)))).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(await rejection(sink.commit())).toMatchObject({ code: 'RAFT_STOPPED' })
    const other = await store.create(metaAt(6))
    await store.close()
    expect(await rejection(other.write(new Uint8Array(1)))).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(await names()).toEqual([nameAt(5, 1)])
  })

  test('committing a snapshot throws RAFT_STORAGE on a disk error, closes the snapshot writer and publishes no snapshot (H78)', async () => {
    const store = make()
    const sink = await store.create(metaAt(5))
    await sink.write(new Uint8Array(100))
    await rm(directory, { recursive: true })
    expect(await rejection(sink.commit())).toMatchObject({ code: 'RAFT_STORAGE', outcome: 'unknown' })
    expect(await rejection(sink.commit())).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(await store.latest()).toBeNull()
    // A directory that is only missing would be created again.
    await writeFile(directory, '')
    expect(await rejection(store.create(metaAt(5)))).toMatchObject({ code: 'RAFT_STORAGE' })
  })

  test('a snapshot read in progress fails with RAFT_STOPPED when the store is closed', async () => {
    const store = make()
    const snapshot = await commit(store, 5, contentOf(SEVERAL_CHUNKS_BYTES, 1))
    const read = snapshot.read()[Symbol.asyncIterator]()
    await read.next()
    await store.close()
    expect(await rejection(read.next())).toMatchObject({ code: 'RAFT_STOPPED' })
  })
})

async function* nothing(): AsyncGenerator<Uint8Array> {
  // No snapshot: nothing to read.
}
