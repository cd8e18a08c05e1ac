// Machine-local facilities for directory-lock.ts: clocks, process liveness, and a marker file in shared memory that
// records what a local owner last wrote to its heartbeat file.
//
// The marker spares a restart after `kill -9` the wait for the old heartbeat to expire. It is lost in a new container,
// and under systemd's `RemoveIPC=yes` or `DynamicUser=yes`.
import { closeSync, constants, fstatSync, openSync, readFileSync } from 'node:fs'
import { stat, statfs, unlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { hasCode } from '../../base/values.js'
import { writeSome } from './file-calls.js'
import { TMPFS } from './file-system.js'
import { type Descriptor, openWithoutReserve } from './open-file.js'
import { markerHeader, markerName, removeStaleMarkers } from './stale-markers.js'

const SHARED_MEMORY = '/dev/shm'
const MAX_MARKER_BYTES = 4096
/** Pause between two cleanups of stale lock markers, as a multiple of how long the last cleanup took. */
const SWEEP_PAUSE_RATIO = 100
/**
 * Flags for reading a marker file. Any user could put a symlink under its name, or a FIFO, whose `open` would block
 * forever.
 */
const READ = constants.O_RDONLY | (constants.O_NOFOLLOW ?? 0) | (constants.O_NONBLOCK ?? 0)

/** Clocks, timers and processes. */
export interface Machine {
  /** Returns monotonic time in ms. It may stop while the machine sleeps. */
  now(): number
  /**
   * Returns wall-clock time in ms since 1970. If the clock is adjusted, the lock's owner merely rechecks its ownership
   * once.
   */
  wallTime(): number
  sleep(ms: number): Promise<void>
  /** Calls `tick` repeatedly until the returned function is called. */
  every(ms: number, tick: () => void): () => void
  /**
   * Returns whether another process has this id. False for this process's own id, because any earlier holder of it has
   * exited.
   */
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
 * A machine-local marker file with a copy of the lock owner's latest heartbeat. It lets a process that restarts after a
 * kill take the lock without waiting for the old heartbeat to time out. If the marker matches the heartbeat file, the
 * owner ran on this machine and nothing has written since, so a refused connection to its socket proves that it has
 * exited. A host name or boot id can't prove this, because a cloned machine has the same ones. A clone also has the
 * marker, but that copy stops matching once the original owner renews its heartbeat.
 */
export class MachineMarker {
  /** Path of the marker file; null if there is no machine-local directory for it. */
  readonly #path: string | null
  readonly #header: string
  #handle: Descriptor | null = null

  private constructor(path: string | null, header = '') {
    this.#header = header
    this.#path = path
  }

  /**
   * Returns the lock marker of an existing storage directory: a machine-local file that records the directory's owner.
   * Also removes the markers of directories that are gone.
   */
  static async forDirectory(directory: string): Promise<MachineMarker> {
    try {
      const name = markerName(await stat(directory, { bigint: true }))
      const folder = await machineLocalDirectory()
      // Don't wait for the cleanup of stale markers, because it may check a directory on a file server that hangs.
      void sweep(folder)
      return new MachineMarker(join(folder, name), markerHeader(directory))
    } catch {
      return new MachineMarker(null)
    }
  }

  /** Returns whether the heartbeat line `text` was last written by an owner on this machine. */
  async holds(text: string): Promise<boolean> {
    // A newly created heartbeat file may still be empty.
    return text.endsWith('\n') && this.#path !== null && readMarker(this.#path).includes(text)
  }

  /**
   * Overwrites the marker in place; leftover older lines at the end are harmless. Failures are ignored, because a
   * missing marker only delays the next start by a few seconds.
   */
  async write(text: string): Promise<void> {
    if (this.#path === null) return
    try {
      if (this.#handle === null) {
        await unlink(this.#path).catch(() => undefined)
        this.#handle = await openWithoutReserve(this.#path, 'wx', 0o600)
      }
      await writeSome(this.#handle.fd, Buffer.from(this.#header + text), 0)
    } catch {
      // Ignoring the failure is safe: the stale marker file won't match the new heartbeat, so no process will rely on
      // it.
    }
  }

  /** Removes the marker file. Idempotent. */
  async remove(): Promise<void> {
    const handle = this.#handle
    this.#handle = null
    if (handle === null || this.#path === null) return
    await handle.close()
    await unlink(this.#path).catch(() => undefined)
  }
}

/**
 * Reads a lock marker; returns an empty string if it is missing or untrusted. Synchronous, because the file is small
 * and local, and reading many markers would otherwise occupy the thread pool.
 */
function readMarker(path: string): string {
  try {
    const descriptor = openSync(path, READ)
    try {
      const found = fstatSync(descriptor)
      const isOwn = process.getuid === undefined || found.uid === process.getuid()
      return isOwn && found.isFile() && found.size <= MAX_MARKER_BYTES ? readFileSync(descriptor, 'utf8') : ''
    } finally {
      closeSync(descriptor)
    }
  } catch {
    return ''
  }
}

let nextSweepAt = 0

/** Removes stale lock markers, unless this process did so recently. */
async function sweep(folder: string): Promise<void> {
  const beganAt = THIS_MACHINE.now()
  if (beganAt < nextSweepAt) return
  nextSweepAt = Number.POSITIVE_INFINITY
  await removeStaleMarkers(folder, { read: readMarker, isRunning: (pid) => THIS_MACHINE.isRunning(pid) })
  nextSweepAt = beganAt + SWEEP_PAUSE_RATIO * (THIS_MACHINE.now() - beganAt)
}

/** Returns a directory that no other machine writes to. Rejects if there is none. */
async function machineLocalDirectory(): Promise<string> {
  if (process.platform !== 'linux') return tmpdir()
  const { type } = await statfs(SHARED_MEMORY)
  if (type !== TMPFS) throw new Error(`${SHARED_MEMORY} is not in memory`)
  return SHARED_MEMORY
}
