// How a WAL write is made durable on each platform: with O_DSYNC, or with an explicit fdatasync (H79).
import fs, { constants } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
// Loads the module's imports on the real platform, because later files of this process share them.
import '../../../src/stores/wal/directory-files.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { withoutFileThreads } from '../../support/without-file-threads.js'

beforeEach(withoutFileThreads)
afterEach(() => {
  vi.unstubAllGlobals()
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

/** Loads the module as if on `platform`. It reads the platform once, at load time. */
async function loadedOn(platform: string): Promise<typeof import('../../../src/stores/wal/directory-files.js')> {
  vi.stubGlobal('process', Object.create(process, { platform: { value: platform } }))
  const { href } = new URL(`../../../src/stores/wal/directory-files.ts?on=${platform}`, import.meta.url)
  return await import(/* @vite-ignore */ href)
}

test.runIf(has('directorySync')).each([
  { platform: 'linux', flag: constants.O_DSYNC, syncs: 0 },
  { platform: 'darwin', flag: 0, syncs: 1 },
])(
  'on $platform, a WAL write is durable when it resolves and does not change the file size',
  async ({ platform, flag, syncs }) => {
    const open = vi.spyOn(fs, 'open')
    const fdatasync = vi.spyOn(fs, 'fdatasync')
    // O_DSYNC is trusted only on some file systems, such as ext4.
    vi.spyOn(fs.promises, 'statfs').mockResolvedValue({ type: 0xef53 } as never)
    syncBuiltinESMExports()
    const { DirectoryFiles } = await loadedOn(platform)
    const directory = tempDirectory('helios-files-')
    const files = new DirectoryFiles(directory)
    await files.create('a', 4096)
    const file = await files.open('a')
    expect(open.mock.calls.at(-1)?.[1]).toBe(constants.O_RDWR | flag)
    await file.write(100, Uint8Array.of(1, 2, 3))
    expect(fdatasync).toHaveBeenCalledTimes(syncs)
    await file.close()
    expect((await readFile(join(directory, 'a'))).subarray(99, 104)).toEqual(Buffer.of(0, 1, 2, 3, 0))
    expect((await stat(join(directory, 'a'))).size).toBe(4096)
  },
)

test('a WAL write in several parts stops if the directory lock is lost between two of them', async () => {
  const { DirectoryFiles } = await loadedOn(process.platform)
  const directory = tempDirectory('helios-files-')
  const files = new DirectoryFiles(directory)
  await files.lock()
  await files.create('a', 3)
  const file = await files.open('a')
  const bytes = Uint8Array.of(1, 2, 3)
  const { write } = fs
  vi.spyOn(fs, 'write').mockImplementation(((...call: Parameters<typeof write>) => {
    if (!Object.is(call[1], bytes)) return write(...call)
    // The event loop blocks after the first byte, for long enough that another process takes over.
    for (const name of fs.readdirSync(directory)) if (name.startsWith('owner-')) fs.unlinkSync(join(directory, name))
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 5_000)
    write(call[0], bytes, 0, 1, 0, call.at(-1) as () => void)
  }) as typeof write)
  await expect(file.write(0, bytes)).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
  await file.close()
  await files.unlock()
  expect(await readFile(join(directory, 'a'))).toEqual(Buffer.of(1, 0, 0))
})
