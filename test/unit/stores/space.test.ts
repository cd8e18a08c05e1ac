// The space that the stores report, and the default reserve.
import { linkSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { defaultReserveBytes } from '../../../src/base/volume-shares.js'
import { FILE_THREADS } from '../../../src/stores/files/file-threads.js'
import { volumeSpaceOf } from '../../../src/stores/files/space.js'
import { tempDirectory } from '../../support/temp-directory.js'

const MIB = 1024 * 1024

describe('disk space', () => {
  it.each([
    [100 * MIB, 20 * MIB],
    [1e12, 512 * MIB],
  ])('a volume of %i bytes has a default reserve of %i', (totalBytes, expected) => {
    expect(defaultReserveBytes({ totalBytes, freeBytes: 0 })).toBe(expected)
  })

  it('the space of a missing directory is unknown', async () => {
    expect(await volumeSpaceOf(join(tempDirectory(), 'missing'))).toBeNull()
  })

  const SPACE = { freeBytes: 64 * MIB, totalBytes: 1024 * MIB }

  it.each([
    ['virtiofs', { type: 0x65735546, bsize: MIB, frsize: 4096 }, SPACE],
    ['virtiofs without frsize', { type: 0x65735546, bsize: MIB }, null],
    ['a Docker Desktop share without frsize', { type: 0x6a656a63, bsize: MIB }, null],
    ['FUSE with ordinary blocks, without frsize', { type: 0x65735546, bsize: 4096 }, SPACE],
    ['ZFS without frsize', { type: 0x2fc12fc1, bsize: MIB, blocks: 1024, bavail: 64 }, SPACE],
  ])('the space on %s is correct or unknown', async (_, stats, expected) => {
    const call = vi.spyOn(FILE_THREADS, 'run').mockResolvedValue({ blocks: 262_144, bavail: 16_384, ...stats })
    onTestFinished(() => call.mockRestore())
    expect(await volumeSpaceOf('/data')).toEqual(expected)
  })

  it.each([walStorage, levelStorage])(
    '%o reports its volume, and the size of its states with hard links counted once',
    async (storage) => {
      const { logStore, snapshotStore } = storage({ directory: tempDirectory() })
      await logStore.open()
      await snapshotStore.latest()
      onTestFinished(() => logStore.close())
      const folder = await logStore.stateFolders!.folderOf('shop/orders')
      mkdirSync(join(folder, 'copy'))
      writeFileSync(join(folder, 'table'), new Uint8Array(1_000))
      writeFileSync(join(folder, 'copy', 'journal'), new Uint8Array(50))
      linkSync(join(folder, 'table'), join(folder, 'copy', 'table'))
      expect(await logStore.stateFolders!.sizeBytes!()).toBe(1_050)
      for (const space of [await logStore.storePlace!.space!(), await snapshotStore.space!()]) {
        expect(space!.freeBytes).toBeGreaterThan(0)
        expect(space!.totalBytes).toBeGreaterThanOrEqual(space!.freeBytes)
      }
    },
  )
})
