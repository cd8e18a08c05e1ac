// The stores' own threads. A FIFO that nobody opens for writing stands for a disk that hangs.
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import fs from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { FileThread, MAX_TRANSFER_BYTES } from '../../../src/stores/files/file-thread.js'
import { DirectoryLock } from '../../../src/stores/files/directory-lock.js'
import { FILE_THREADS, FileThreads, MAX_FILE_THREADS, PROBE } from '../../../src/stores/files/file-threads.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

let threads: FileThreads
let directory = ''
beforeEach(() => {
  directory = tempDirectory('helios-threads-')
  // Libuv's pool looks busy, because it never answers the probe.
  vi.spyOn(fs, 'fstat').mockReturnValue()
  threads = new FileThreads(0)
  threads.hold()
})
afterEach(async () => {
  vi.restoreAllMocks()
  await threads.release()
})

/** Resolves to the result of a call on a thread, or to 'libuv' if it was to go to libuv's pool. */
const call = (name: string, ...values: unknown[]) =>
  threads.run<unknown>((thread, done) => (thread === null ? done(null, 'libuv') : thread.call(name, values, done)))
const started = () => expect.poll(() => call('exists', directory), { timeout: 30_000 }).toBe(true)
const transfer = (method: 'read' | 'write', ...args: [number, Uint8Array, number]) =>
  threads.run<number>((thread, done) => (thread as FileThread)[method](...args, done))

test("no thread starts if libuv's pool answers every other probe in time, and the rest after a blocked event loop", {
  tags: 'slow',
}, async () => {
  const probe = vi.spyOn(fs, 'fstat').mockImplementation(((_: number, done: () => void) => {
    if (probe.mock.calls.length % 2 === 0) return done()
    // The answer comes only after the timers that are due when the event loop resumes.
    setImmediate(() => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, (PROBE.lateChecks + 1) * PROBE.checkMs)
      setImmediate(done)
    })
  }) as never)
  const probes = async () => [await call('exists', directory), probe.mock.calls.length > 2]
  await expect.poll(probes, { timeout: 30_000 }).toEqual(['libuv', true])
})

test('a thread writes and reads at a position, and a transfer above its limit is short', { tags: 'slow' }, async () => {
  await started()
  const fd = (await call('open', join(directory, 'ä b'), 'w+')) as number
  const bytes = randomBytes(MAX_TRANSFER_BYTES + 12).subarray(7)
  expect(await transfer('write', fd, bytes, 3)).toBe(MAX_TRANSFER_BYTES)
  const read = Buffer.alloc(20)
  expect(await transfer('read', fd, read.subarray(4), MAX_TRANSFER_BYTES - 7)).toBe(10)
  expect(read).toEqual(Buffer.concat([Buffer.alloc(4), bytes.subarray(-15, -5), Buffer.alloc(6)]))
  await threads.release()
  threads.hold()
  // The descriptor outlives the thread that opened it.
  expect(fs.fstatSync(fd).size).toBe(MAX_TRANSFER_BYTES + 3)
  fs.closeSync(fd)
})

test("a call that fails on a thread rejects with the system's code and path, and the thread stays usable", {
  tags: 'slow',
}, async () => {
  await started()
  const path = join(directory, 'missing')
  await expect(call('open', path, 'r')).rejects.toMatchObject({ code: 'ENOENT', path, syscall: 'open' })
  await expect(threads.run(() => JSON.parse('{'))).rejects.toThrow(SyntaxError)
  expect(threads.whenReady()).toBeNull()
  expect(await call('readdir', directory)).toEqual([])
})

test('a chain of calls on a thread lets the event loop run, even if each reply is there at once', {
  tags: 'slow',
}, async () => {
  await started()
  await new Promise(setImmediate)
  const order: string[] = []
  await call('exists', directory)
  setImmediate(() => order.push('event loop'))
  const made = join(directory, 'made')
  const second = call('mkdir', made).then(() => order.push('reply'))
  // Block until the thread has made the call, and has had time to post its reply.
  while (!fs.existsSync(made));
  execFileSync(process.execPath, ['--version'])
  await second
  expect(order).toEqual(['event loop', 'reply'])
})

test.runIf(has('mkfifo'))(
  "hung calls delay no other call: the pool grows, and at its limit calls go to libuv's pool",
  { tags: 'slow' },
  async () => {
    await started()
    const fifo = join(directory, 'fifo')
    execFileSync('mkfifo', [fifo])
    const hung = Array.from({ length: MAX_FILE_THREADS - 1 }, () => call('open', fifo, 'r'))
    try {
      expect(await call('readdir', directory)).toEqual(['fifo'])
      hung.push(call('open', fifo, 'r'))
      expect(await call('readdir', directory)).toBe('libuv')
    } finally {
      const writer = fs.openSync(fifo, 'r+')
      for (const fd of [...(await Promise.all(hung)), writer]) fs.closeSync(fd as number)
    }
  },
)

test("calls stay in libuv's pool, with the reason, if a descriptor means another file in the thread", {
  tags: 'slow',
}, async () => {
  vi.spyOn(fs, 'fstatSync').mockReturnValue(fs.statSync(directory))
  const problem = async () => [await call('readdir', directory), threads.problem]
  await expect.poll(problem, { timeout: 30_000 }).toEqual(['libuv', "threads don't share file descriptors"])
})

test('a call in progress or waiting for a thread still completes when the last store closes', {
  tags: 'slow',
}, async () => {
  await started()
  const end = vi.spyOn(FileThread.prototype, 'end')
  const calls = [call('readdir', directory), call('readdir', directory)]
  await threads.release()
  expect(await Promise.all(calls)).toEqual([[], 'libuv'])
  // Both the busy thread and the one that was starting.
  expect(new Set(end.mock.contexts).size).toBe(2)
  threads.hold()
})

test('on Deno, where the start of a thread can abort the process, none is attempted', { tags: 'slow' }, async () => {
  vi.stubGlobal('process', Object.create(process, { versions: { value: { deno: '2.9.6' } } }))
  const onDeno = new FileThreads(0)
  onDeno.hold()
  vi.unstubAllGlobals()
  // By the time the other pool has a thread, this one's delay has passed too.
  await started()
  const probe = vi.spyOn(fs, 'openSync')
  await onDeno.run((_, done) => done(null, null))
  await onDeno.release()
  expect(probe).not.toHaveBeenCalled()
})

test("a thread adds no listener to the application's stdout or stderr", { tags: 'slow' }, async () => {
  const listeners = () => [process.stdout, process.stderr].map((stream) => stream.listenerCount('error'))
  const before = listeners()
  await started()
  expect(listeners()).toEqual(before)
})

test('a write that has waited for a thread is refused if the directory lock was given up meanwhile (H85)', async () => {
  vi.restoreAllMocks()
  const lock = new DirectoryLock(directory)
  await lock.take()
  let resume = () => {}
  vi.spyOn(FILE_THREADS, 'whenReady').mockReturnValueOnce(new Promise((resolve) => (resume = resolve)))
  const write = vi.fn(async () => {})
  const outcome = lock.guard(write).catch((error: unknown) => error)
  await lock.release()
  resume()
  expect(await outcome).toMatchObject({ code: 'RAFT_LOCKED' })
  expect(write).not.toHaveBeenCalled()
})
