// Tests a disk failure while a node restores a snapshot into a LevelState.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { restore } from '../../../src/node/snapshots/restore-state.js'
import { Driver } from '../../support/level-driver.js'

describe('a restore of a LevelState', () => {
  it("a LevelState restore that can't write its database fails with a storage error, not as a bug in the state machine", async () => {
    const [leader, follower] = [await Driver.open(), await Driver.open()]
    // Put a file where the restore must create its database folder.
    writeFileSync(join(follower.folder, 'db-1'), '')
    const clock = { now: () => 0, schedule: () => ({ cancel: () => undefined }) }
    const snapshot = { meta: { lastIncludedIndex: 1 }, sizeBytes: 0, read: () => leader.state.snapshot() }
    const restoring = restore({ stateMachine: follower.state, clock } as never, snapshot as never, {
      consequence: 'this node stops',
      onProgress: () => undefined,
    })
    await expect(restoring).rejects.toMatchObject({
      code: 'RAFT_STORAGE',
      message: expect.stringContaining('could not write the snapshot'),
    })
  })
})
