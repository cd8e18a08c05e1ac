// Tests a disk failure while a node restores a Raft snapshot into a LevelState.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { GuardedLevel } from '../../../src/abstract-level/state/guarded-level.js'
import { restore } from '../../../src/node/snapshots/restore-state.js'
import { Driver, gate, turn } from '../../support/level-driver.js'

/** Returns a state whose Raft snapshot a restore writes in three batches. */
async function largeState(): Promise<Driver> {
  const driver = await Driver.open()
  const level = driver.level()
  for (let key = 0; key < 18; key++) await level.put(String(key), 'x'.repeat(512 * 1024))
  await driver.commit()
  return driver
}

function spyOnWrites() {
  const write = vi.spyOn(GuardedLevel.prototype, 'write')
  onTestFinished(() => write.mockRestore())
  return write
}

describe('a restore of a LevelState', () => {
  it("a LevelState restore that can't write its database fails with a storage error, not as a bug in the state machine", async () => {
    const leader = await Driver.open()
    const follower = await Driver.open()
    // Put a file where the restore must create its database folder.
    writeFileSync(join(follower.folder, 'db-1'), '')
    const clock = { now: () => 0, schedule: () => ({ cancel: () => undefined }) }
    const logger = { debug() {}, info() {}, warn() {}, error() {} }
    const snapshot = { meta: { lastIncludedIndex: 1 }, sizeBytes: 0, read: () => leader.state.snapshot() }
    const restoring = restore({ stateMachine: follower.state, clock, logger } as never, snapshot as never, {
      consequence: 'this node stops',
      onProgress: () => undefined,
    })
    await expect(restoring).rejects.toMatchObject({
      code: 'RAFT_STORAGE',
      message: expect.stringContaining('could not write the snapshot'),
    })
  })

  it.each([1, 2, 3])(
    'a LevelState restore fails with a storage error if batch %i of 3 is not written',
    { tags: 'slow' },
    async (failing) => {
      const leader = await largeState()
      const follower = await Driver.open()
      const write = spyOnWrites()
      write.mockImplementation(async () => {
        if (write.mock.calls.length === failing) throw new Error('the disk is full')
      })
      await expect(follower.state.restore(leader.state.snapshot())).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
      expect(write).toHaveBeenCalledTimes(failing)
    },
  )

  it('a LevelState restore keeps reading during a write, and reports a broken stream only after that write', {
    tags: 'slow',
  }, async () => {
    const leader = await largeState()
    const follower = await Driver.open()
    const written = gate()
    const broken = gate()
    const write = spyOnWrites().mockImplementation(() => written.opened)
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for await (const chunk of leader.state.snapshot()) {
        if (write.mock.calls.length > 0) break
        yield chunk
      }
      broken.open()
      throw new Error('the stream broke')
    }
    const onFailure = vi.fn()
    const restoring = follower.state.restore(chunks()).catch(onFailure)
    await broken.opened
    await turn()
    expect(onFailure).not.toHaveBeenCalled()
    written.open()
    await restoring
    expect(onFailure).toHaveBeenCalledWith(new Error('the stream broke'))
  })
})
