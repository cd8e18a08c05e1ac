// How the stores report file systems with weaker durability than a disk. Such file systems are mocked, except for
// tmpfs, which every Linux has.
import fs, { constants } from 'node:fs'
import { mkdtemp, rm, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { syncsWrites, warningsAbout } from '../../../src/stores/files/file-system.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

vi.mock('node:fs/promises', async (load) => {
  const real = await load<typeof import('node:fs/promises')>()
  return { ...real, statfs: vi.fn(real.statfs) }
})

let root = ''

beforeEach(() => {
  root = tempDirectory('helios-place-')
})

afterEach(() => {
  vi.resetAllMocks()
  vi.restoreAllMocks()
})

/** Makes every fsync of a directory fail with `code`. */
function refuseDirectorySync(code: string): void {
  // Report ext4, because the temporary directory may be on tmpfs, which gets another warning.
  vi.mocked(statfs).mockResolvedValue({ ...fs.statfsSync(root), type: 0xef53 })
  const { fsync } = fs
  vi.spyOn(fs, 'fsync').mockImplementation((fd, done) => {
    if (fs.fstatSync(fd).isDirectory()) done(Object.assign(new Error(`${code}: fsync`), { code }))
    else fsync(fd, done)
  })
}

describe.runIf(has('directorySync'))('a directory that cannot be fsynced', () => {
  test.each(['EINVAL', 'ENOTSUP', 'EBADF'])(
    'walStorage opens with a warning when directory fsync fails with %s',
    async (code) => {
      refuseDirectorySync(code)
      const { logStore } = walStorage({ directory: join(root, 'node') })
      await logStore.open()
      expect(logStore.storePlace?.warnings).toEqual([
        expect.stringMatching(/can't sync a directory: a power cut may lose/),
      ])
      await logStore.close()
    },
  )

  test('levelStorage refuses a file system without directory fsync, and names it as the cause', async () => {
    refuseDirectorySync('EINVAL')
    const { logStore } = levelStorage({ directory: join(root, 'node') })
    await expect(logStore.open()).rejects.toMatchObject({
      code: 'RAFT_STORAGE',
      message: expect.stringMatching(/the file system there can't sync a directory.* walStorage/),
    })
  })

  test('walStorage fails to open when a directory fsync returns EIO, instead of assuming that directory fsync is unsupported', async () => {
    refuseDirectorySync('EIO')
    await expect(walStorage({ directory: join(root, 'node') }).logStore.open()).rejects.toMatchObject({
      code: 'RAFT_STORAGE',
      message: expect.stringContaining('EIO'),
    })
  })
})

describe.runIf(has('linux'))('on Linux', () => {
  test('walStorage warns when the log is on tmpfs', async () => {
    const memory = await mkdtemp('/dev/shm/helios-place-')
    try {
      const { logStore } = walStorage({ directory: memory })
      await logStore.open()
      expect(logStore.storePlace?.warnings).toEqual([
        expect.stringMatching(/is stored in memory \(tmpfs\): a reboot deletes it/),
      ])
      await logStore.close()
    } finally {
      await rm(memory, { recursive: true })
    }
  })

  test('the store relies on O_DSYNC for durable writes on ext4 and NFS, but not on FUSE, 9p or an unknown file system', async () => {
    expect(constants.O_DSYNC).toBeGreaterThan(0)
    const answers = [
      ['ext4', 0xef53, true],
      ['NFS', 0x6969, true],
      ['FUSE', 0x65735546, false],
      ['9p', 0x01021997, false],
    ] as const
    for (const [name, type, isTrusted] of answers) {
      vi.mocked(statfs).mockResolvedValue({ type } as never)
      expect(await syncsWrites(root), name).toBe(isTrusted)
    }
    vi.mocked(statfs).mockRejectedValue(new Error('ENOSYS'))
    expect(await syncsWrites(root)).toBe(false)
    expect(await warningsAbout(root)).toEqual([])
  })
})

test("a store warns that it keeps no reserve if Node.js doesn't report the unit of the free space", async () => {
  const virtiofs = { type: 0x65735546, bsize: 1 << 20 }
  vi.mocked(statfs).mockResolvedValue(virtiofs as never)
  expect(await warningsAbout(root)).toEqual([expect.stringMatching(/can't measure .* disk reserve/)])
  vi.mocked(statfs).mockResolvedValue({ ...virtiofs, frsize: 4096 } as never)
  expect(await warningsAbout(root)).toEqual([])
})
