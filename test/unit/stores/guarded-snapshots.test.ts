// Snapshots are protected by the log's directory lock: a node that has lost the lock must not replace its successor's
// snapshots.
import { readdir } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { RaftError } from '../../../src/base/errors.js'
import type { SnapshotMeta } from '../../../src/interfaces/state-machine.js'
import { FileSnapshotStore } from '../../../src/stores/files/index.js'
import { tempDirectory } from '../../support/temp-directory.js'

const metaAt = (lastIncludedIndex: number): SnapshotMeta => ({
  lastIncludedIndex,
  lastIncludedTerm: 1,
  lastIncludedTimestamp: 0,
  configuration: { members: [], votersOutgoing: [] },
  configurationIndex: 0,
})

test('no snapshot is committed or deleted after another process has taken the directory lock', async () => {
  const directory = tempDirectory('helios-guarded-')
  let isLost = false
  const store = new FileSnapshotStore(
    { directory },
    {
      guard: (write) => (isLost ? Promise.reject(new RaftError('RAFT_LOCKED', 'another process has it')) : write()),
    },
  )
  await (await store.create(metaAt(5))).commit()
  const before = await readdir(directory)
  expect(before).toHaveLength(1)
  const late = await store.create(metaAt(9))
  isLost = true
  await expect(late.commit()).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
  expect(await readdir(directory)).toEqual(before)
  await store.close()
})
