// A directory has one owner at a time, including within one process, under concurrent attempts, and with long paths
// (H85).
import { once } from 'node:events'
import { link, mkdir, readdir, stat, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { DirectoryLock } from '../../../src/stores/files/directory-lock.js'
import { LOCK_OWNER } from '../../support/directory-locks.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

let root: string

beforeEach(() => {
  root = tempDirectory('helios-lock-')
})

afterEach(() => {
  vi.unstubAllGlobals()
})

describe('DirectoryLock', () => {
  test("DirectoryLock refuses a second owner, naming the holder's pid, until it is released", async () => {
    const first = new DirectoryLock(root)
    const second = new DirectoryLock(root)
    await first.take()
    const refusal = { code: 'RAFT_LOCKED', message: expect.stringContaining(LOCK_OWNER) }
    await expect(second.take()).rejects.toMatchObject(refusal)
    await first.release()
    await first.release()
    await second.take()
    await second.release()
    expect(await readdir(root)).toEqual([])
  })

  test.runIf(has('unixSockets'))(
    'the lock socket is writable by all users, so any user can tell a stale lock from a live one',
    async () => {
      const lock = new DirectoryLock(root)
      await lock.take()
      const socket = (await readdir(root)).find((name) => name.startsWith('lock-')) ?? ''
      expect((await stat(join(root, socket))).mode & 0o222).toBe(0o222)
      await lock.release()
    },
  )

  test('exactly one of several concurrent DirectoryLock.take() calls succeeds', { tags: 'slow' }, async () => {
    for (let round = 0; round < 10; round++) {
      const locks = Array.from({ length: 4 }, () => new DirectoryLock(root))
      const outcomes = await Promise.allSettled(locks.map((lock) => lock.take()))
      expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(1)
      for (const lock of locks) await lock.release()
    }
  })

  test("DirectoryLock waits if another process's heartbeat file is new and empty, and fails with RAFT_LOCKED once another machine writes heartbeats to it", {
    tags: 'slow',
  }, async () => {
    // Nothing listens on this socket, and no local process has this pid.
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

  test.runIf(has('unixSockets') && has('shortTmpdir'))(
    'an abandoned socket without a heartbeat file neither blocks DirectoryLock nor lets in a second owner',
    async () => {
      const server = createServer().listen(join(root, 'socket'))
      await once(server, 'listening')
      // The hard link survives the server's close, as the socket file would survive a kill.
      await link(join(root, 'socket'), join(root, 'lock-99999999-0'))
      await once(server.close(), 'close')
      const lock = new DirectoryLock(root)
      await lock.take()
      await expect(new DirectoryLock(root).take()).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
      await lock.release()
    },
  )

  test.runIf(has('unixSockets')).for([
    ['linux', 'linux'],
    ['darwin', 'shortTmpdir'],
  ] as const)(
    'DirectoryLock works in a directory whose path exceeds the socket path limit, on %s',
    async ([platform, facility], { skip }) => {
      skip(!has(facility))
      const directory = join(root, 'd'.repeat(100), 'e'.repeat(100))
      await mkdir(directory, { recursive: true })
      vi.stubGlobal('process', Object.create(process, { platform: { value: platform } }))
      const first = new DirectoryLock(directory)
      const second = new DirectoryLock(directory)
      await first.take()
      expect((await readdir(directory)).filter((name) => name.startsWith('lock-'))).toHaveLength(1)
      await expect(second.take()).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
      await first.release()
      expect(await readdir(directory)).toEqual([])
    },
  )
})
