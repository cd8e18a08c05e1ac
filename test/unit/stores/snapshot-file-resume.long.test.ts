// Tests that a read from the middle of a large snapshot file doesn't rehash what an earlier read already hashed.
import { randomBytes } from 'node:crypto'
import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { FileSnapshotStore } from 'helios-raft/files'
import { expect, it, onTestFinished } from 'vitest'
import { RESUME_BYTES } from '../../../src/stores/files/snapshot-file.js'
import { configurationOf } from '../../support/core-cluster.js'
import { tempDirectory } from '../../support/temp-directory.js'

const CONTENT = randomBytes(2 * RESUME_BYTES)
const DAMAGED = { code: 'RAFT_CORRUPTION' }

async function storedSnapshot() {
  const directory = tempDirectory()
  const store = new FileSnapshotStore({ directory })
  onTestFinished(() => store.close())
  const position = { lastIncludedIndex: 5, lastIncludedTerm: 2, lastIncludedTimestamp: 0, configurationIndex: 0 }
  const sink = await store.create({ ...position, configuration: configurationOf(['a']) })
  await sink.write(CONTENT)
  const snapshot = await sink.commit()
  const damage = async (offset: number): Promise<void> => {
    const [name = ''] = await readdir(directory)
    const file = await open(join(directory, name), 'r+')
    const at = (await file.stat()).size - CONTENT.length + offset
    await file.write(Uint8Array.of(~CONTENT[offset]!), 0, 1, at).finally(() => file.close())
  }
  return { read: (offset: number) => buffer(snapshot.read(offset)), damage }
}

it('a snapshot file is read correctly from offsets just before, at and after the point where an earlier read saved its partial hash', async () => {
  const { read } = await storedSnapshot()
  for (const offset of [RESUME_BYTES + 1, RESUME_BYTES - 1, RESUME_BYTES, CONTENT.length - 1, CONTENT.length, 0]) {
    expect((await read(offset)).equals(CONTENT.subarray(offset)), `from ${offset}`).toBe(true)
  }
})

it('a resumed read of a snapshot file skips the part that was already hashed, while a read from the start still verifies it', async () => {
  const { read, damage } = await storedSnapshot()
  await read(0)
  await damage(7)
  expect((await read(RESUME_BYTES)).length).toBe(RESUME_BYTES)
  await expect(read(0)).rejects.toMatchObject(DAMAGED)
})

it('a resumed read of a snapshot file still detects damage in what it yields', async () => {
  const { read, damage } = await storedSnapshot()
  await read(0)
  await damage(RESUME_BYTES + 7)
  await expect(read(RESUME_BYTES)).rejects.toMatchObject(DAMAGED)
})
