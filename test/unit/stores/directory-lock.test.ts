// One owner of a directory at a time, also among stores of one process, at once, and where paths are long (H85).
import { once } from 'node:events'
import { link, mkdir, mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { DirectoryLock } from '../../../src/stores/files/directory-lock.js'

let root: string

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'helios-lock-'))
})

afterEach(async () => {
  vi.unstubAllGlobals()
  await rm(root, { recursive: true, force: true })
})

describe('DirectoryLock', () => {
  test('refuses a second owner with the process that has it, until it is given back', async () => {
    const [first, second] = [new DirectoryLock(root), new DirectoryLock(root)]
    await first.take()
    const refusal = { code: 'RAFT_LOCKED', message: expect.stringContaining(`process ${process.pid}`) }
    await expect(second.take()).rejects.toMatchObject(refusal)
    await first.release()
    await first.release()
    await second.take()
    await second.release()
    expect(await readdir(root)).toEqual([])
  })

  test('can be asked for by every user: who finds what another one left behind must not take it for a living owner', async () => {
    const lock = new DirectoryLock(root)
    await lock.take()
    const socket = (await readdir(root)).find((name) => name.startsWith('lock-')) ?? ''
    expect((await stat(join(root, socket))).mode & 0o222).toBe(0o222)
    await lock.release()
  })

  test('lets one of several stay that come at once', async () => {
    for (let round = 0; round < 10; round++) {
      const locks = Array.from({ length: 4 }, () => new DirectoryLock(root))
      const outcomes = await Promise.allSettled(locks.map((lock) => lock.take()))
      expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(1)
      for (const lock of locks) await lock.release()
    }
  })

  test('watches an owner of another machine that has just made its file', async () => {
    // Nobody listens there, and no process of this machine has that id.
    await writeFile(join(root, 'lock-99999999-0'), '')
    await writeFile(join(root, 'owner-99999999-0'), '')
    const lock = new DirectoryLock(root)
    const refusal = expect(lock.take()).rejects.toMatchObject({
      code: 'RAFT_LOCKED',
      message: expect.stringContaining("process 99999999 on the machine 'elsewhere'"),
    })
    let beat = 0
    const renewal = setInterval(() => {
      const text = `${JSON.stringify({ state: 'serves', host: 'elsewhere', beat: beat++ })}\n`
      void writeFile(join(root, 'owner-99999999-0'), text)
    }, 100)
    await refusal.finally(() => clearInterval(renewal))
    expect(await readdir(root)).toEqual(['lock-99999999-0', 'owner-99999999-0'])
  })

  test('gives way to a release that has only a socket, and clears away the one that it left behind', async () => {
    const older = createServer((socket) => socket.destroy()).listen(join(root, 'socket'))
    await once(older, 'listening')
    // A second name stays when the server closes, as its own would after a kill.
    await link(join(root, 'socket'), join(root, 'lock-99999999-0'))
    const lock = new DirectoryLock(root)
    const refusal = { code: 'RAFT_LOCKED', message: expect.stringContaining('in use by process 99999999.') }
    await expect(lock.take().finally(() => once(older.close(), 'close'))).rejects.toMatchObject(refusal)
    await lock.take()
    await lock.release()
    expect(await readdir(root)).toEqual([])
  })

  test.each(['linux', 'darwin'])(
    'takes a directory whose path is longer than that of a socket, on %s',
    async (platform) => {
      const directory = join(root, 'd'.repeat(100), 'e'.repeat(100))
      await mkdir(directory, { recursive: true })
      vi.stubGlobal('process', Object.create(process, { platform: { value: platform } }))
      const [first, second] = [new DirectoryLock(directory), new DirectoryLock(directory)]
      await first.take()
      expect((await readdir(directory)).filter((name) => name.startsWith('lock-'))).toHaveLength(1)
      await expect(second.take()).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
      await first.release()
      expect(await readdir(directory)).toEqual([])
    },
  )
})
