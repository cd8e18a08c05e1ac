// What a process learns from its own machine: the time, which processes run, and by a note in memory what an owner on
// this machine last wrote into a directory. All of it serves directory-lock.ts, which decides.
import { constants } from 'node:fs'
import { type FileHandle, open, stat, statfs, unlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { hasCode } from '../../values.js'
import { TMPFS } from './file-system.js'

const SHARED_MEMORY = '/dev/shm'
const MOST_BYTES = 4096
/** Everybody may put something under the name of a note: a link, or a pipe, whose `open` would wait forever. */
const READ = constants.O_RDONLY | (constants.O_NOFOLLOW ?? 0) | (constants.O_NONBLOCK ?? 0)

/** Clocks, timers and processes. */
export interface Machine {
  /** Monotonic, ms. It may stop while the machine sleeps. */
  now(): number
  /** Ms since 1970. Setting the clock costs an owner one check of the directory. */
  wallTime(): number
  sleep(ms: number): Promise<void>
  /** Calls `tick` repeatedly until the returned function is called. */
  every(ms: number, tick: () => void): () => void
  /** False for this process: one that had its id before has ended. */
  isRunning(pid: number): boolean
}

export const THIS_MACHINE: Machine = {
  now: () => performance.now(),
  wallTime: () => Date.now(),
  sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
  every: (ms, tick) => {
    // The lock must not keep the process alive.
    const timer = setInterval(tick, ms).unref()
    return () => clearInterval(timer)
  },
  isRunning: (pid) => {
    if (pid === process.pid) return false
    try {
      process.kill(pid, 0)
      return true
    } catch (error) {
      return !hasCode(error, 'ESRCH')
    }
  },
}

/**
 * Spares a start after a kill the wait for silence. A note that says the same as the directory proves that the owner
 * ran here and that nobody wrote since, so a socket that refuses means that it has ended. Neither a name nor a boot id
 * would do: a cloned machine has both, and this note too, but the note stops changing while the owner on the first
 * machine continues.
 */
export class MachineNote {
  /** Null where this machine has no place of its own. */
  readonly #path: string | null
  #handle: FileHandle | null = null

  private constructor(path: string | null) {
    this.#path = path
  }

  /** The note about a directory that exists. */
  static async about(directory: string): Promise<MachineNote> {
    try {
      const { dev, ino } = await stat(directory, { bigint: true })
      const user = process.getuid?.() ?? 'user'
      return new MachineNote(join(await ownPlace(), `helios-raft-${user}-${dev}-${ino}`))
    } catch {
      return new MachineNote(null)
    }
  }

  /** Whether an owner on this machine was the last to write `text`, a line, into the directory. */
  async holds(text: string): Promise<boolean> {
    // A file that its owner has just made may be empty.
    return text.endsWith('\n') && (await this.#read()).includes(text)
  }

  /**
   * Replaces the lines in place: older ones that stay after them do no harm. Without a note the next start takes a few
   * seconds, so failures are ignored.
   */
  async write(text: string): Promise<void> {
    if (this.#path === null) return
    try {
      if (this.#handle === null) {
        await unlink(this.#path).catch(() => undefined)
        this.#handle = await open(this.#path, 'wx', 0o600)
      }
      await this.#handle.write(text, 0)
    } catch {
      // The old text doesn't match the directory any more, and proves nothing.
    }
  }

  /** Idempotent. */
  async remove(): Promise<void> {
    const handle = this.#handle
    this.#handle = null
    if (handle === null || this.#path === null) return
    await handle.close()
    await unlink(this.#path).catch(() => undefined)
  }

  /** Nothing if there is no note, or none to trust. */
  async #read(): Promise<string> {
    if (this.#path === null) return ''
    try {
      const handle = await open(this.#path, READ)
      try {
        const { uid, size } = await handle.stat()
        const isOwn = process.getuid === undefined || uid === process.getuid()
        return isOwn && size <= MOST_BYTES ? await handle.readFile('utf8') : ''
      } finally {
        await handle.close()
      }
    } catch {
      return ''
    }
  }
}

/** A place that no other machine writes to. Rejects if there is none. */
async function ownPlace(): Promise<string> {
  if (process.platform !== 'linux') return tmpdir()
  const { type } = await statfs(SHARED_MEMORY)
  if (type !== TMPFS) throw new Error(`${SHARED_MEMORY} is not in memory`)
  return SHARED_MEMORY
}
