// How a LevelDB write learns its journal's size: synchronously only where that can't block, and without keeping a
// deleted journal open.
import fs from 'node:fs'
import { statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { fileCall } from '../../../src/stores/files/file-calls.js'
import { openWithoutReserve } from '../../../src/stores/files/open-file.js'
import { JournalWriter } from '../../../src/stores/level/journal-writer.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

vi.mock('node:fs/promises', async (load) => {
  const real = await load<typeof import('node:fs/promises')>()
  return { ...real, statfs: vi.fn(real.statfs) }
})
vi.mock('../../../src/stores/files/file-calls.js', { spy: true })
vi.mock('../../../src/stores/files/open-file.js', { spy: true })

const EXT4 = 0xef53
const testOnLinux = test.runIf(has('linux'))

afterEach(() => {
  vi.useRealTimers()
  vi.resetAllMocks()
})

function writerOn(type: number) {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const folder = tempDirectory('helios-journal-')
  vi.mocked(statfs).mockResolvedValue({ ...fs.statfsSync(folder), type })
  // The previous test may have checked its journal after its mocks were reset.
  vi.mocked(openWithoutReserve).mockClear()
  const writer = new JournalWriter(folder, 5, { lock: { guard: (write) => write() } })
  onTestFinished(() => writer.close())
  /** Resolves to the calls that the write sent through the thread pool. */
  const write = async () => {
    vi.mocked(fileCall).mockClear()
    await writer.commit(async () => fs.appendFileSync(join(folder, '000005.log'), 'record'))
    return vi.mocked(fileCall).mock.calls.map(([name]) => name)
  }
  return { folder, writer, write }
}

testOnLinux.each([
  ['ext4', [], EXT4],
  ['NFS', ['stat'], 0x6969],
  ['FUSE', ['stat'], 0x65735546],
  ['ZFS', ['stat'], 0x2fc12fc1],
])('on %s, the asynchronous file calls after a LevelDB write are %j', async (_, calls, type) => {
  const { write } = writerOn(type)
  await write()
  expect(await write()).toEqual(calls)
})

testOnLinux('a LevelDB write falls back to stat while no file descriptor is free', async () => {
  const { write } = writerOn(EXT4)
  vi.mocked(openWithoutReserve).mockRejectedValue(Object.assign(new Error('too many open files'), { code: 'EMFILE' }))
  await write()
  expect(await write()).toEqual(['stat'])
})

testOnLinux.each(['a second without writes', 'close()'])('the open journal is closed after %s', async (cause) => {
  const { writer, write } = writerOn(EXT4)
  await write()
  const close = vi.spyOn(await vi.mocked(openWithoutReserve).mock.results[0]!.value, 'close')
  if (cause === 'close()') await writer.close()
  else await vi.advanceTimersByTimeAsync(1_000)
  expect(close).toHaveBeenCalledOnce()
})

testOnLinux('a LevelDB write fails if another program has deleted the open journal', async () => {
  const { folder, writer, write } = writerOn(EXT4)
  await write()
  const path = join(folder, '000005.log')
  const fd = fs.openSync(path, 'a')
  onTestFinished(() => fs.closeSync(fd))
  fs.unlinkSync(path)
  await expect(writer.commit(async () => fs.appendFileSync(fd, 'record'))).rejects.toThrow('LevelDB has no journal')
})
