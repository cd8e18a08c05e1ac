// Tests the lock that serializes installs and builds. This process's parent plays an owner that is running.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const { acquireLock } = await import(new URL('../../../scripts/build/lock.mjs', import.meta.url).href)

const RUNNING_PID = String(process.ppid)
/** No system gives out pids this high. */
const DEAD_PID = String(2 ** 31 - 4)
let folder = ''
let lock = ''

beforeEach(() => {
  folder = tempDirectory('My Projécts-')
  lock = join(folder, 'lock')
})

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

function writeLock(files: Readonly<Record<string, string>>): void {
  fs.mkdirSync(lock, { recursive: true })
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(dirname(join(lock, name)), { recursive: true })
    fs.writeFileSync(join(lock, name), text)
  }
}

/** Imitates Node.js 24.12 on Windows: `rmSync` skips accented paths, and no directory is renamed onto another. */
function imitateWindows(): void {
  const { renameSync } = fs
  vi.spyOn(fs, 'rmSync').mockImplementation(() => {})
  vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
    if (fs.existsSync(to)) throw Object.assign(new Error('not permitted'), { code: 'EPERM' })
    renameSync(from, to)
  })
  syncBuiltinESMExports()
}

it.each([
  ['a dead owner', { pid: DEAD_PID }],
  ['no file', {}],
  ['an empty file', { pid: '' }],
  ['the pid that the new process has now', { pid: String(process.pid) }],
  ['a stray folder', { pid: DEAD_PID, 'abandoned/file': '' }],
])('a build lock with %s is taken over without a wait, and removed on release', async (_, files) => {
  writeLock(files)
  imitateWindows()
  const release = await acquireLock(lock, { waitMs: 0 })
  expect(fs.renameSync).toHaveBeenCalledOnce()
  release()
  expect(fs.readdirSync(folder)).toEqual([])
})

it('the wait for a build lock ends with advice, and the running owner keeps the lock however old it is', async () => {
  writeLock({ pid: RUNNING_PID })
  for (const path of [lock, join(lock, 'pid')]) fs.utimesSync(path, 1, 1)
  await expect(acquireLock(lock, { waitMs: 0 })).rejects.toThrow(
    `gave up on process ${RUNNING_PID} after 0 s. If no install or build is running, delete ${lock}`,
  )
  expect(fs.readdirSync(folder, { recursive: true })).toEqual(['lock', join('lock', 'pid')])
})

it('a process that waits for the build lock names the owner, and gets the lock after its release', async () => {
  writeLock({ pid: RUNNING_PID })
  const onWait = vi.fn(() => fs.unlinkSync(join(lock, 'pid')))
  await acquireLock(lock, { onWait })
  expect(onWait).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(`waiting for process ${RUNNING_PID}`))
})

it('an aborted wait for the build lock leaves no files', async () => {
  writeLock({ pid: RUNNING_PID })
  const controller = new AbortController()
  const acquisition = acquireLock(lock, { signal: controller.signal, onWait: () => controller.abort() })
  await expect(acquisition).rejects.toMatchObject({ name: 'AbortError' })
  expect(fs.readdirSync(folder)).toEqual(['lock'])
})

it("clearing a dead owner's build lock spares a successor that took it meanwhile", async () => {
  writeLock({ pid: DEAD_PID })
  vi.spyOn(process, 'kill').mockImplementationOnce(() => {
    fs.unlinkSync(join(lock, 'pid'))
    writeLock({ successor: RUNNING_PID })
    throw Object.assign(new Error('no such process'), { code: 'ESRCH' })
  })
  await expect(acquireLock(lock, { waitMs: 0 })).rejects.toThrow('gave up')
  expect(fs.readdirSync(lock)).toEqual(['successor'])
})

it("releasing a build lock that was deleted by hand spares its next owner's", async () => {
  const release = await acquireLock(lock, { waitMs: 0 })
  await fs.promises.rm(lock, { recursive: true })
  writeLock({ successor: RUNNING_PID })
  release()
  expect(fs.readdirSync(lock)).toEqual(['successor'])
})
