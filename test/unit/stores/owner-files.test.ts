// The heartbeat files by which a directory's owner shows that it is alive, on a disk with free space and on a full one.
import fs from 'node:fs'
import { readFile, unlink, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { OwnerFiles, STATE_OWNER, STATE_STARTING } from '../../../src/stores/files/owner-files.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { withoutFileThreads } from '../../support/without-file-threads.js'

const NAME = 'owner-1-a'
const text = (state: string, beat: number): string => `{${state},"pid":1,"beat":"${beat}"}\n`

let directory = ''

beforeEach(() => {
  directory = tempDirectory('helios-owner-')
})

afterEach(() => {
  vi.restoreAllMocks()
})

function ownerFiles(): OwnerFiles {
  const files = new OwnerFiles(directory)
  onTestFinished(() => files.close())
  return files
}

/** Makes every write fail with ENOSPC. Returns a function that undoes this. */
function fillDisk(): () => void {
  withoutFileThreads()
  const error = Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })
  const writes = vi.spyOn(fs, 'write').mockImplementation((...all) => (all.at(-1) as (error: Error) => void)(error))
  onTestFinished(() => writes.mockRestore())
  return () => writes.mockRestore()
}

test.each([false, true])(
  "a directory lock's owner can keep renewing its heartbeat file, and other readers see each renewal (disk full: %s)",
  async (isFull) => {
    const makeRoom = isFull ? fillDisk() : () => undefined
    const own = ownerFiles()
    const other = ownerFiles()
    await own.create(NAME, text(STATE_STARTING, 0))
    const seen = [await other.read(NAME)]
    expect(seen[0]).toContain(STATE_STARTING)
    for (let beat = 1; beat < 5; beat++) {
      const isOwn = (found: string): boolean => found === text(beat === 1 ? STATE_STARTING : STATE_OWNER, beat - 1)
      expect(await own.renew(NAME, text(STATE_OWNER, beat), isOwn)).toBe(true)
      seen.push(await other.read(NAME))
      expect(seen.at(-1)).toContain(STATE_OWNER)
    }
    expect(new Set(seen).size).toBe(5)
    expect((await readFile(join(directory, NAME))).length === 0).toBe(isFull)
    makeRoom()
    expect(await own.renew(NAME, text(STATE_OWNER, 5), (found) => found === text(STATE_OWNER, 4))).toBe(true)
    expect(await readFile(join(directory, NAME), 'utf8')).toBe(text(STATE_OWNER, 5))
    expect(await other.read(NAME)).toBe(text(STATE_OWNER, 5))
  },
)

test.each([1970, 1980, 2000, 2010, 2026, 2037])(
  "a directory lock's owner can renew its heartbeat file when the file's modification time is in the year %s",
  async (year) => {
    const files = ownerFiles()
    await files.create(NAME, text(STATE_OWNER, 1))
    const time = new Date(Date.UTC(year, 0, 1))
    await utimes(join(directory, NAME), time, time)
    expect(await files.renew(NAME, text(STATE_OWNER, 2), (found) => found === text(STATE_OWNER, 1))).toBe(true)
  },
)

test("renewing a directory lock's heartbeat file fails, and writes nothing, if the file was changed by another process or deleted", async () => {
  const files = ownerFiles()
  await files.create(NAME, text(STATE_OWNER, 7))
  expect(await files.renew(NAME, text(STATE_OWNER, 2), (found) => found === text(STATE_OWNER, 1))).toBe(false)
  expect(await files.read(NAME)).toBe(text(STATE_OWNER, 7))
  await files.remove(NAME)
  await files.remove(NAME)
  expect(await files.renew(NAME, text(STATE_OWNER, 8), () => true)).toBe(false)
  expect([await files.read(NAME), await files.names()]).toEqual([null, []])
})

test('renewing a directory lock detects that its heartbeat file was removed or replaced, although the file is kept open', async () => {
  const own = ownerFiles()
  const path = join(directory, NAME)
  const renew = (): Promise<boolean> => own.renew(NAME, text(STATE_OWNER, 0), (found) => found === text(STATE_OWNER, 0))
  await own.create(NAME, text(STATE_OWNER, 0))
  expect(await renew()).toBe(true)
  await unlink(path)
  expect(await renew()).toBe(false)
  await writeFile(path, text(STATE_OWNER, 1))
  expect(await renew()).toBe(false)
  expect(await readFile(path, 'utf8')).toBe(text(STATE_OWNER, 1))
})
