// On Windows, a file can't be opened, renamed or deleted while a virus scanner or a backup program holds it.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runCommand } from '../../../src/cli/run-command.js'
import { createStateMachine, MemoryNetwork, RaftNode } from '../../../src/index.js'
import { DirectoryLock } from '../../../src/stores/files/directory-lock.js'
import { MachineMarker, THIS_MACHINE } from '../../../src/stores/files/machine.js'
import { JournalWriter } from '../../../src/stores/level/journal-writer.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { DirectoryFiles } from '../../../src/stores/wal/directory-files.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { ManualClock } from '../../../src/testing/index.js'
import { ALL, commands } from '../../../src/testing/suites/log-fixture.js'
import { type FileCall, holdFile, imitatePlatform, refuseOnce, steppedTime } from '../../support/imitated-windows.js'
import { beforeLevelOpens } from '../../support/level-open-faults.js'
import { tempDirectory } from '../../support/temp-directory.js'

const ADVICE = 'Another program may hold the file open'
const ENTRIES = commands(1, 3, 1)
const STORAGES = {
  wal: (directory: string) => walStorage({ directory, segmentBytes: 2 ** 20 }),
  level: (directory: string) => levelStorage({ directory }),
}
type Kind = keyof typeof STORAGES

function storageOn(platform: NodeJS.Platform, kind: Kind) {
  const storage = STORAGES[kind](tempDirectory())
  imitatePlatform(platform)
  onTestFinished(() => storage.logStore.close())
  return storage
}

/** Returns a locked directory that has the file `old`. */
async function lockedFiles(): Promise<{ directory: string; files: DirectoryFiles }> {
  const directory = tempDirectory()
  imitatePlatform('win32')
  writeFileSync(join(directory, 'old'), 'content')
  const files = new DirectoryFiles(directory)
  await files.lock()
  onTestFinished(() => files.unlock())
  return { directory, files }
}

const levelError = (text: string) => Object.assign(new Error(`IO error: ${text}`), { code: 'LEVEL_IO_ERROR' })

test.each<[Kind, FileCall, RegExp, string]>([
  ['wal', 'open', /\.wal$/, 'EBUSY'],
  ['wal', 'rename', /\.wal$/, 'EPERM'],
  ['wal', 'open', /owner-/, 'EBUSY'],
  ['level', 'open', /MANIFEST/, 'EBUSY'],
  ['level', 'readFile', /\.log$/, 'EBUSY'],
  ['level', 'unlink', /\.kept$/, 'EPERM'],
])('a %s log keeps its entries when Windows refuses one %s of %s with %s', async (kind, call, pattern, code) => {
  const { logStore } = storageOn('win32', kind)
  const hold = holdFile(call, pattern, { code })
  await logStore.open()
  await logStore.write({ entries: ENTRIES })
  await logStore.close()
  await logStore.open()
  expect(await logStore.read(1, 3, ALL)).toEqual(ENTRIES)
  expect(hold.refusals).toBe(1)
})

test('a LevelDB log is opened and written again when LevelDB itself finds a file in use', async () => {
  const { logStore } = storageOn('win32', 'level')
  beforeLevelOpens(() => {
    throw levelError('RenameFile 000002.dbtmp CURRENT: Zugriff verweigert')
  })
  await logStore.open()
  const text = '000005.ldb: The process cannot access the file because it is being used by another process.'
  vi.spyOn(JournalWriter.prototype, 'commit').mockRejectedValueOnce(levelError(text))
  await logStore.write({ entries: ENTRIES })
  expect(await logStore.read(1, 3, ALL)).toEqual(ENTRIES)
})

test('a read-only LevelDB log waits for the files that it copies and deletes', { tags: 'slow' }, async () => {
  const scratch = tempDirectory()
  const { logStore } = storageOn('win32', 'level')
  // Some Node.js releases choose the temporary folder by `process.platform`.
  vi.stubEnv('TEMP', scratch)
  onTestFinished(() => void vi.unstubAllEnvs())
  await logStore.open()
  await logStore.close()
  const holds = [holdFile('open', /MANIFEST/), holdFile('copyFile', /CURRENT$/), holdFile('rm', /helios-raft-read-/)]
  await logStore.open({ readOnly: true })
  await logStore.close()
  expect(holds.map(({ refusals }) => refusals)).toEqual([1, 1, 1])
})

test('a node waits for its log and its snapshot although its ManualClock never advances', {
  tags: 'slow',
}, async () => {
  const clock = new ManualClock()
  // Timers that are already due must still fire.
  const pump = setInterval(() => clock.advance(0), 1)
  onTestFinished(() => clearInterval(pump))
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    stateMachine: createStateMachine({ initialState: { count: 0 }, apply: (state) => ++state.count }),
    transport: new MemoryNetwork().transport('a'),
    clock,
    ...storageOn('win32', 'wal'),
  })
  onTestFinished(() => node.stop())
  const holds = [holdFile('open', /\.wal$/), holdFile('rename', /\.snapshot$/)]
  await node.start()
  await node.propose(1)
  await node.takeSnapshot()
  expect(holds.map(({ refusals }) => refusals)).toEqual([1, 1])
})

const CHANGES: [string, FileCall, (files: DirectoryFiles) => Promise<void>][] = [
  ['creating a segment', 'open', (files) => files.create('old', 1)],
  ['renaming a segment', 'rename', (files) => files.rename('old', 'new')],
  ['deleting a segment', 'unlink', (files) => files.remove('old')],
  ['writing a marker', 'rename', (files) => files.markers.write('old', 'other')],
  ['deleting a marker', 'rm', (files) => files.markers.write('old', null)],
]

test.each(CHANGES)('%s succeeds once the file is released', async (_name, call, change) => {
  const { files } = await lockedFiles()
  const hold = holdFile(call, /old$/)
  await change(files)
  expect(hold.refusals).toBe(1)
  expect(await files.markers.read('old')).not.toBe('content')
})

test.each(CHANGES)('%s changes nothing if the lock is lost while the file is held', async (_name, call, change) => {
  const { directory, files } = await lockedFiles()
  const heartbeat = readdirSync(directory).find((name) => name.startsWith('owner-'))!
  const onRefusal = (): void => {
    rmSync(join(directory, heartbeat))
    vi.spyOn(THIS_MACHINE, 'wallTime').mockReturnValue(Date.now() + 5_000)
  }
  holdFile(call, /old$/, { onRefusal })
  await expect(change(files)).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
  expect(readFileSync(join(directory, 'old'), 'utf8')).toBe('content')
})

test("a directory is locked once a dead owner's heartbeat file is released", async () => {
  const directory = tempDirectory()
  imitatePlatform('win32')
  writeFileSync(join(directory, 'owner-1-dead'), '')
  vi.spyOn(THIS_MACHINE, 'isRunning').mockReturnValue(false)
  vi.spyOn(MachineMarker.prototype, 'holds').mockResolvedValue(true)
  holdFile('unlink', /owner-1-dead$/)
  const lock = new DirectoryLock(directory)
  await lock.take()
  await lock.release()
  expect(readdirSync(directory)).toEqual([])
})

test.each<[Kind, RegExp]>([
  ['wal', /\.wal$/],
  ['level', /MANIFEST/],
])('a %s log names the other program after waiting ten seconds', async (kind, pattern) => {
  const { logStore } = storageOn('win32', kind)
  await logStore.open()
  await logStore.write({ entries: ENTRIES })
  await logStore.close()
  const hold = holdFile('open', pattern, { times: Infinity, onRefusal: steppedTime(5_000) })
  await expect(logStore.open()).rejects.toMatchObject({
    code: 'RAFT_STORAGE',
    message: expect.stringContaining(ADVICE),
  })
  expect(hold.refusals).toBe(2)
})

test.each(['fsync', 'write'] as const)(
  'a failed %s is not retried, even with the code of a held file (H78)',
  async (syscall) => {
    const { directory, files } = await lockedFiles()
    refuseOnce(syscall, join(directory, 'old.new'))
    await expect(files.markers.write('old', 'other')).rejects.toThrow('Check the disk')
  },
)

test('EBUSY is not retried outside Windows', async () => {
  const files = new DirectoryFiles(tempDirectory())
  imitatePlatform('linux')
  holdFile('rename', /old$/)
  await expect(files.markers.write('old', 'other')).rejects.toThrow('Check the disk')
})

test.each([
  [1, 0],
  [2, 1],
])('helios-raft certs, with a certificate held %i times for five seconds, exits with %i', async (times, exitCode) => {
  const directory = tempDirectory()
  imitatePlatform('win32')
  holdFile('rename', /ca\.crt$/, { times, onRefusal: steppedTime(5_000) })
  const streams = { stdout: new PassThrough(), stderr: new PassThrough() }
  expect(await runCommand('certs', ['--nodes', 'a', '--out', directory], streams)).toBe(exitCode)
  const printed = await streams.stderr.end().toArray()
  expect(printed.join('').includes(ADVICE)).toBe(exitCode === 1)
})
