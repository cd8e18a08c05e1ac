// FileSnapshotStore on a real directory, while another program deletes its files or the directory itself.
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { sha256 } from '../../../src/codec/sha256.js'
import { RaftError } from '../../../src/base/errors.js'
import { isCoveredBySnapshot } from '../../../src/node/snapshots/log-repair.js'
import type { DirectoryGuard } from '../../../src/stores/files/directory.js'
import { FileSnapshotStore } from '../../../src/stores/files/index.js'
import { SnapshotFile } from '../../../src/stores/files/snapshot-file.js'
import { snapshotFileName } from '../../../src/stores/files/snapshot-names.js'
import { collect, contentOf, metaAt, writeAll } from '../../../src/testing/suites/snapshot-fixture.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const CONTENT = contentOf(100, 1)
const SOURCES = { local: undefined, received: { digest: sha256(CONTENT), sizeBytes: CONTENT.length } }

async function storeWithSnapshot(guard?: DirectoryGuard) {
  const directory = join(tempDirectory('helios-missing-'), 'snapshots')
  const store = new FileSnapshotStore({ directory }, guard)
  onTestFinished(() => store.close())
  const write = async (index: number, kind: keyof typeof SOURCES = 'local') => {
    const sink = await store.create(metaAt(index), SOURCES[kind])
    await writeAll(sink, CONTENT)
    return sink
  }
  const snapshot = await (await write(5)).commit()
  return { directory, store, snapshot, write, path: join(directory, snapshotFileName({ index: 5, sequence: 1 })) }
}

describe.runIf(has('openFileChanges'))('a missing snapshot', () => {
  test('reading a snapshot whose file was deleted fails with RAFT_CORRUPTION, and names the file', async () => {
    const { snapshot, path } = await storeWithSnapshot()
    rmSync(path)
    await expect(collect(snapshot.read())).rejects.toMatchObject({
      code: 'RAFT_CORRUPTION',
      message: expect.stringContaining(`'${path}' is missing`),
    })
  })

  test('a snapshot fails with RAFT_STORAGE if the whole data directory was deleted, and leaves it deleted', async () => {
    const { directory, write } = await storeWithSnapshot()
    rmSync(dirname(directory), { recursive: true })
    await expect(write(6)).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
    expect(existsSync(dirname(directory))).toBe(false)
  })

  test('the repair of a log treats a deleted snapshot as damaged, instead of failing', async () => {
    const { store, path } = await storeWithSnapshot()
    rmSync(path)
    expect(await isCoveredBySnapshot(store, 5)).toBe(false)
  })

  test('a snapshot that the store itself removed before its header was read is stale, not damaged', async () => {
    const { directory } = await storeWithSnapshot()
    const file = new SnapshotFile({ index: 5, sequence: 1 }, { directory, isClosed: () => false })
    await file.retire()
    await expect(file.snapshot()).rejects.toMatchObject({ code: 'RAFT_STALE' })
  })

  test.each(['local', 'received'] as const)(
    'a %s snapshot fails if its directory is deleted during the write, and the next one creates the directory again',
    async (kind) => {
      const { directory, store, write } = await storeWithSnapshot()
      const interrupted = await write(9, kind)
      rmSync(directory, { recursive: true })
      await expect(interrupted.commit()).rejects.toMatchObject({ code: 'RAFT_STORAGE' })

      await (await write(9, kind)).commit()
      expect(await collect((await store.latest())!.read())).toEqual(CONTENT)
      expect(readdirSync(directory)).toHaveLength(1)
    },
  )

  test('a store that has lost the directory lock does not create a deleted directory again', async () => {
    let isLost = false
    const { directory, write } = await storeWithSnapshot({
      guard: (change) => (isLost ? Promise.reject(new RaftError('RAFT_LOCKED', 'another process has it')) : change()),
    })
    rmSync(directory, { recursive: true })
    isLost = true
    await expect(write(9)).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
    expect(existsSync(directory)).toBe(false)
  })
})
