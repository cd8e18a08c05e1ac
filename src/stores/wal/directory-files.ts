// The LogFiles implementation for a real directory. With O_DSYNC, a durable write takes one system call; otherwise each
// write is followed by a sync. Failed writes and syncs are never retried (H78).
import { constants } from 'node:fs'
import { join } from 'node:path'
import type { LogMarkers, LogOpenOptions } from '../../interfaces/log-store.js'
import { inBackground } from '../../base/timers.js'
import { equalBytes, hasCode } from '../../base/values.js'
import { DirectoryLock } from '../files/directory-lock.js'
import { changeFile, ensureDirectory, syncDirectory } from '../files/directory.js'
import { retryWhileInUse } from '../files/exhaustion.js'
import { EXACT, fileCall, readSome, writeSome } from '../files/file-calls.js'
import { syncsWrites } from '../files/file-system.js'
import { refuseMissingLog } from '../files/log-kind.js'
import { MarkerFiles } from '../files/marker-files.js'
import { type Descriptor, namesIn, openDescriptor, openWithoutReserve, removeFile } from '../files/open-file.js'
import type { SizedFile, WatchedFile, WatchedFiles } from './log-files.js'

const OWNER_ONLY = 0o600
const ZEROS_BYTES = 1024 * 1024
const A_WHILE_MS = 1_000
const PROBE_BYTES = 16
/** O_DSYNC where it is reliable. macOS has the flag, but leaves the data in the disk's cache. */
const DSYNC = process.platform === 'linux' || process.platform === 'freebsd' ? constants.O_DSYNC : 0

export class DirectoryFiles implements WatchedFiles {
  readonly place: string
  readonly markers: LogMarkers
  readonly #directory: string
  readonly #lock: DirectoryLock
  /** Whether a write is durable as soon as it returns; null until a file is opened. */
  #syncsWrites: boolean | null = null

  constructor(directory: string) {
    this.#directory = directory
    this.place = `'${directory}'`
    this.#lock = new DirectoryLock(directory)
    this.markers = new MarkerFiles(directory, this.#lock)
  }

  get storePlace(): DirectoryLock {
    return this.#lock
  }

  async lock(options?: LogOpenOptions): Promise<void> {
    await refuseMissingLog({ folder: this.#directory, kind: 'wal', given: this.#directory }, options)
    await ensureDirectory(this.#directory)
    await this.#lock.take(options)
  }

  async unlock(): Promise<void> {
    await this.#lock.release()
  }

  names(): Promise<readonly string[]> {
    return namesIn(this.#directory)
  }

  async create(name: string, sizeBytes: number): Promise<void> {
    await changeFile(this.#lock, async () => {
      const file = await openDescriptor(join(this.#directory, name), 'w', OWNER_ONLY)
      await fill(file, sizeBytes).finally(() => file.close())
    })
  }

  async open(name: string): Promise<WatchedFile> {
    const path = join(this.#directory, name)
    const descriptor = await retryWhileInUse(() => openDescriptor(path, constants.O_RDWR | DSYNC))
    try {
      const { size, ino: inode } = await fileCall('fstat', descriptor.fd, EXACT)
      this.#syncsWrites ??= DSYNC !== 0 && (await syncsWrites(this.#directory))
      const options = { path, inode, sizeBytes: Number(size), syncsWrites: this.#syncsWrites, lock: this.#lock }
      return new DirectoryFile(descriptor, options)
    } catch (error) {
      await descriptor.close()
      throw error
    }
  }

  async rename(from: string, to: string): Promise<void> {
    await changeFile(this.#lock, async () => {
      await fileCall('rename', join(this.#directory, from), join(this.#directory, to))
      await syncDirectory(this.#directory)
    })
  }

  async remove(name: string): Promise<void> {
    await changeFile(this.#lock, () => removeFile(join(this.#directory, name)))
  }

  /**
   * Resolves to whether another program has deleted, rotated or truncated a file. Its size shows that, because our own
   * writes never change it. Inode numbers would not, because some file systems change them.
   */
  isLost({ name, sizeBytes }: SizedFile): Promise<boolean> {
    return fileCall('stat', join(this.#directory, name), EXACT).then(
      ({ size }) => size < sizeBytes,
      (error: unknown) => hasCode(error, 'ENOENT'),
    )
  }

  newSeed(): number {
    return crypto.getRandomValues(new Uint32Array(1))[0] ?? 0
  }

  defer(work: () => void): void {
    inBackground(A_WHILE_MS, work)
  }
}

/** Fills a file with zeros, syncing each chunk. Syncing all of them at the end would stall the log's writes. */
async function fill(file: Descriptor, sizeBytes: number): Promise<void> {
  const zeros = Buffer.alloc(Math.min(ZEROS_BYTES, sizeBytes))
  for (let done = 0; done < sizeBytes;) {
    done += await writeSome(file.fd, zeros.subarray(0, sizeBytes - done), done)
    await file.sync()
  }
}

interface FileOptions {
  readonly path: string
  readonly inode: bigint
  readonly sizeBytes: number
  readonly syncsWrites: boolean
  readonly lock: DirectoryLock
}

class DirectoryFile implements WatchedFile {
  readonly sizeBytes: number
  readonly #path: string
  /** The inode number under which `#path` was last known to be this file. */
  #inode: bigint
  readonly #descriptor: Descriptor
  readonly #syncsWrites: boolean
  readonly #lock: DirectoryLock

  constructor(descriptor: Descriptor, { path, inode, sizeBytes, syncsWrites, lock }: FileOptions) {
    this.#path = path
    this.#inode = inode
    this.#descriptor = descriptor
    this.sizeBytes = sizeBytes
    this.#syncsWrites = syncsWrites
    this.#lock = lock
  }

  async read(position: number, sizeBytes: number): Promise<Uint8Array<ArrayBuffer>> {
    const bytes = new Uint8Array(Math.max(0, Math.min(sizeBytes, this.sizeBytes - position)))
    for (let done = 0; done < bytes.byteLength;) {
      const count = await readSome(this.#descriptor.fd, bytes.subarray(done), position + done)
      if (count === 0) throw new Error(`a file of ${this.sizeBytes} bytes ends at byte ${position + done}`)
      done += count
    }
    return bytes
  }

  write(position: number, bytes: Uint8Array): Promise<void> {
    const { fd } = this.#descriptor
    return this.#lock.guard(async () => {
      let done = await writeSome(fd, bytes, position)
      // A write is short if it is very large, or the disk is nearly full. The lock may be lost before the next part.
      while (done < bytes.length) {
        done += await this.#lock.guard(() => writeSome(fd, bytes.subarray(done), position + done))
      }
      if (!this.#syncsWrites) await this.#descriptor.datasync()
    })
  }

  /**
   * Some network and overlay file systems change inode numbers, so a new number proves nothing. The proof is a write
   * that can't be read back by the file's name. That write holds no data, so its failure loses nothing.
   */
  async isReplaced(freePosition: number): Promise<boolean> {
    try {
      const { ino } = await fileCall('stat', this.#path, EXACT)
      if (ino === this.#inode) return false
      const probe = crypto.getRandomValues(new Uint8Array(PROBE_BYTES))
      await this.write(freePosition, probe)
      if (await lacksBytes(this.#path, freePosition, probe)) return true
      this.#inode = ino
    } catch {
      // An error such as EIO or ESTALE proves nothing either. The next check tries again.
    }
    return false
  }

  async close(): Promise<void> {
    await this.#descriptor.close()
  }
}

/** Resolves to whether the next start wouldn't find `expected` at `position` of the file. */
async function lacksBytes(path: string, position: number, expected: Uint8Array): Promise<boolean> {
  const file = await openWithoutReserve(path, 'r').catch((error: unknown) => {
    // A copy may belong to another user.
    if (hasCode(error, 'EACCES')) return null
    throw error
  })
  if (file === null) return true
  const found = new Uint8Array(expected.length)
  await readSome(file.fd, found, position).finally(() => file.close())
  return !equalBytes(found, expected)
}
