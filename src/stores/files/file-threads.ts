// The stores' own thread pool. Libuv's is a little faster and costs no memory, so calls go there until the application
// is first found to keep it busy. From then on they go there only if all threads are busy and no more can start. The
// pool grows when calls overlap, so that a hung write delays neither another log nor the renewal of a lock.
import fs from 'node:fs'
import { devNull } from 'node:os'
import { textOf } from '../../base/errors.js'
import { inBackground } from '../../base/timers.js'
import { type Done, FileThread } from './file-thread.js'

/** Enough for what usually overlaps: a log's write, read and preallocation, its lock, and a snapshot. Each takes 10 MB. */
export const MAX_FILE_THREADS = 5
/** A process that opens a store only briefly, such as a test or a command, doesn't pay for starting a thread. */
const THREADS_AFTER_MS = 1_000
/**
 * Libuv's pool counts as busy after `lateChecks` checks in a row have found a trivial call unanswered. Fewer occur on a
 * machine that is merely loaded. Checks are counted instead of time, so that a blocked event loop doesn't look the same.
 */
export const PROBE = { checkMs: 15, lateChecks: 8, pauseMs: 250 } as const
/** Time before another thread is started after one has failed to, as for lack of descriptors. */
const RETRY_MS = 60_000

export class FileThreads {
  /** Why the last attempt to start a thread failed; null if it didn't. */
  problem: string | null = null
  readonly #delayMs: number
  /** The threads in use, whether idle or busy. */
  readonly #threads = new Set<FileThread>()
  #idle: FileThread[] = []
  #starting: FileThread | null = null
  /** Resumes the calls that wait for an idle thread. They do so only while one is starting. */
  #waiting: (() => void)[] = []
  #holderCount = 0
  /** What the next call that finds no idle thread sets off. */
  #next: 'nothing' | 'probe' | 'start' = 'nothing'
  #cancelTimer: (() => void) | null = null

  constructor(delayMs: number = THREADS_AFTER_MS) {
    this.#delayMs = delayMs
  }

  /** Increments the reference count. Threads run only while there is a holder. */
  hold(): void {
    this.#holderCount += 1
    // Deno's workers have descriptors of their own, and it aborts the process if one starts while none is free.
    if (this.#holderCount === 1 && process.versions.deno === undefined) this.#allowIn(this.#delayMs, 'probe')
  }

  /** Decrements the reference count. After the last holder, each thread ends as soon as it is idle. */
  async release(): Promise<void> {
    this.#holderCount -= 1
    if (this.#holderCount > 0) return
    const unused = [...this.#idle.splice(0), this.#starting]
    this.#cancelTimer?.()
    this.#next = 'nothing'
    this.#threads.clear()
    this.#endStart()
    await Promise.all(unused.map(async (thread) => await thread?.end()))
  }

  /** Returns null if a call would begin at once. Otherwise ask again when the returned promise resolves. */
  whenReady(): Promise<void> | null {
    if (this.#idle.length > 0) return null
    if (this.#next === 'probe') this.#probe(0)
    if (this.#next === 'start' && this.#starting === null && this.#threads.size < MAX_FILE_THREADS) void this.#start()
    // Don't wait for the first thread: on some runtimes, it may never answer.
    if (this.#starting === null || this.#threads.size === 0) return null
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  /** Runs `call` with an idle thread, or with null if it is to use libuv's pool. Settles as `call` reports. */
  run<T>(call: (thread: FileThread | null, done: Done<T>) => void, needsLibuv: boolean = false): Promise<T> {
    const wait = needsLibuv ? null : this.whenReady()
    if (wait !== null) return wait.then(() => this.run(call))
    const thread = needsLibuv ? null : (this.#idle.pop() ?? null)
    return new Promise((resolve, reject) => {
      try {
        call(thread, (error, value) => (error ? reject(error) : resolve(value)))
      } catch (error) {
        if (thread !== null) this.onIdle(thread)
        throw error
      }
    })
  }

  onIdle(thread: FileThread): void {
    if (thread === this.#starting) return
    if (!this.#threads.has(thread)) return void thread.end()
    this.#idle.push(thread)
    this.#waiting.shift()?.()
  }

  onFailed(thread: FileThread): void {
    this.#threads.delete(thread)
    this.#idle = this.#idle.filter((other) => other !== thread)
  }

  /** Starts the first thread if libuv's pool is busy. */
  #probe(lateChecks: number): void {
    let isAnswered = false
    const check = (count: number): void => {
      if (count >= PROBE.lateChecks) {
        this.#next = 'start'
        return void this.#start()
      }
      this.#cancelTimer = inBackground(PROBE.checkMs, () => {
        if (!isAnswered) check(count + 1)
        else if (count > lateChecks) this.#probe(count)
        else this.#allowIn(PROBE.pauseMs, 'probe')
      })
    }
    this.#next = 'nothing'
    fs.fstat(0, () => (isAnswered = true))
    check(lateChecks)
  }

  async #start(): Promise<void> {
    let thread: FileThread | null = null
    try {
      requireUnlimitedAddressSpace()
      thread = new FileThread(this)
      this.#starting = thread
      await requireSharedDescriptors(thread)
      if (thread !== this.#starting) return
      this.problem = null
      this.#threads.add(thread)
      this.#idle.push(thread)
    } catch (error) {
      if (thread !== this.#starting) return
      void thread?.end()
      this.problem = textOf(error)
      this.#allowIn(RETRY_MS, 'start')
    }
    this.#endStart()
  }

  #endStart(): void {
    this.#starting = null
    for (const resume of this.#waiting.splice(0)) resume()
  }

  #allowIn(delayMs: number, next: 'probe' | 'start'): void {
    this.#next = 'nothing'
    this.#cancelTimer = inBackground(delayMs, () => {
      this.#next = next
    })
  }
}

/** One pool for all stores, so that a process with many logs doesn't start many threads. */
export const FILE_THREADS: FileThreads = new FileThreads()

/**
 * Throws if the address space is limited. A thread reserves over 100 MB of it, and V8 aborts the whole process if that
 * or a later allocation fails.
 */
function requireUnlimitedAddressSpace(): void {
  if (process.platform === 'linux' && /^Max address space +\d/m.test(fs.readFileSync('/proc/self/limits', 'utf8'))) {
    throw new Error('ulimit -v limits the address space')
  }
}

/**
 * Rejects unless a descriptor means the same file in the thread as here. It doesn't in a runtime that numbers each
 * thread's files separately, or if a test has replaced `node:fs`.
 */
async function requireSharedDescriptors(thread: FileThread): Promise<void> {
  const fd = fs.openSync(devNull, 'r')
  try {
    const here = fs.fstatSync(fd)
    const there = await new Promise<fs.Stats>((resolve, reject) => {
      thread.call<fs.Stats>('fstat', [fd], (error, stats) => (error ? reject(error) : resolve(stats)))
    })
    if (there.ino !== here.ino || there.rdev !== here.rdev || there.mode !== here.mode) {
      throw new Error("threads don't share file descriptors")
    }
  } finally {
    fs.closeSync(fd)
  }
}
