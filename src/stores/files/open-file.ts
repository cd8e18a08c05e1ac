// Opens files and lists directories for the stores, tolerating descriptor exhaustion. Falls back to the descriptor
// reserve and, if that is empty too, retries until a descriptor is free. Rejects with the system's error.
import { closeSync, openSync, readdirSync } from 'node:fs'
import { open as openHandle } from 'node:fs/promises'
import { hasCode } from '../../base/values.js'
import { DESCRIPTOR_RESERVE, lacksDescriptors } from './descriptor-reserve.js'
import { retryOnExhaustion, retryWhileInUse } from './exhaustion.js'
import { EXACT, fileCall, readSome, writeSome } from './file-calls.js'

const DEFAULT_MODE = 0o666

/** The part of a FileHandle that the stores need. */
export interface OpenFile {
  read(bytes: Uint8Array, offset: number, length: number, position: number): Promise<{ readonly bytesRead: number }>
  write(bytes: Uint8Array, offset: number, length: number, position: number): Promise<{ readonly bytesWritten: number }>
  stat(): Promise<{ readonly size: number }>
  truncate(sizeBytes: number): Promise<void>
  sync(): Promise<void>
  datasync(): Promise<void>
  /** Closes the file after the calls in progress have settled. Idempotent. */
  close(): Promise<void>
}

/** A file descriptor, for the functions of file-calls.ts. */
export interface Descriptor {
  readonly fd: number
  sync(): Promise<void>
  datasync(): Promise<void>
  utimes(accessed: number, modified: number): Promise<void>
  /** Closes the descriptor. Call it once, with no call in progress. */
  close(): Promise<void>
}

export async function openFile(path: string, flags: string, mode?: number): Promise<OpenFile> {
  return new DescriptorFile(await retryWhileInUse(() => openDescriptor(path, flags, mode)))
}

/** Doesn't wait for a file that is in use, because a caller that truncates must check its lock for each attempt. */
export function openDescriptor(path: string, flags: number | string, mode: number = DEFAULT_MODE): Promise<Descriptor> {
  return orFromReserve(
    () => openWithoutReserve(path, flags, mode),
    () => lent(openSync(path, flags, mode)),
  )
}

/** Like `openDescriptor`, but rejects at once if no descriptor is free. */
export async function openWithoutReserve(
  path: string,
  flags: number | string,
  mode: number = DEFAULT_MODE,
): Promise<Descriptor> {
  // Node's permission model refuses to sync a raw descriptor, but some versions allow it on a FileHandle.
  if (process.permission !== undefined) return await openHandle(path, flags, mode)
  const fd = await fileCall('open', path, flags, mode)
  return descriptorOf(fd, () => fileCall('close', fd))
}

export function descriptorOf(fd: number, close: () => Promise<void>): Descriptor {
  return {
    fd,
    sync: () => fileCall('fsync', fd),
    datasync: () => fileCall('fdatasync', fd),
    utimes: (accessed, modified) => fileCall('futimes', fd, accessed, modified),
    close,
  }
}

export function namesIn(directory: string): Promise<string[]> {
  return orFromReserve(
    () => fileCall('readdir', directory),
    () => {
      const names = readdirSync(directory)
      DESCRIPTOR_RESERVE.reclaim()
      return names
    },
  )
}

/**
 * Fills `bytes` from file offset `position`, and returns the number of bytes read, which is lower only at the end of
 * the file. It reads in a loop, because a read may stop short just before an I/O error that only the next read reports.
 */
export async function readInto(file: Pick<OpenFile, 'read'>, bytes: Uint8Array, position: number): Promise<number> {
  let filled = 0
  while (filled < bytes.length) {
    const { bytesRead } = await file.read(bytes, filled, bytes.length - filled, position + filled)
    if (bytesRead === 0) break
    filled += bytesRead
  }
  return filled
}

/** Deletes a file. A missing file is not an error. */
export async function removeFile(path: string): Promise<void> {
  await fileCall('unlink', path).catch((error: unknown) => {
    if (!hasCode(error, 'ENOENT')) throw error
  })
}

function orFromReserve<T>(usual: () => Promise<T>, atOnce: () => T): Promise<T> {
  return retryOnExhaustion(async () => {
    // An open on a thread could take the spare that was just freed for another caller, and leave it to a client.
    const borrowed = DESCRIPTOR_RESERVE.isStillNeeded() ? DESCRIPTOR_RESERVE.lend(atOnce) : null
    if (borrowed !== null) return borrowed
    try {
      return await usual()
    } catch (error) {
      const opened = lacksDescriptors(error) ? DESCRIPTOR_RESERVE.lend(atOnce) : null
      if (opened === null) throw error
      return opened
    }
  }, lacksDescriptors)
}

function lent(fd: number): Descriptor {
  return descriptorOf(fd, async () => {
    try {
      closeSync(fd)
    } finally {
      DESCRIPTOR_RESERVE.reclaim()
    }
  })
}

/** A FileHandle substitute. A real one always uses libuv's pool, and can't be opened or closed synchronously. */
class DescriptorFile implements OpenFile {
  readonly #descriptor: Descriptor
  readonly #calls = new Set<Promise<unknown>>()
  #closed: Promise<void> | null = null

  constructor(descriptor: Descriptor) {
    this.#descriptor = descriptor
  }

  read(bytes: Uint8Array, offset: number, length: number, position: number): ReturnType<OpenFile['read']> {
    return this.#call(async (fd) => ({
      bytesRead: await readSome(fd, bytes.subarray(offset, offset + length), position),
    }))
  }

  write(bytes: Uint8Array, offset: number, length: number, position: number): ReturnType<OpenFile['write']> {
    return this.#call(async (fd) => ({
      bytesWritten: await writeSome(fd, bytes.subarray(offset, offset + length), position),
    }))
  }

  stat(): ReturnType<OpenFile['stat']> {
    return this.#call(async (fd) => ({ size: Number((await fileCall('fstat', fd, EXACT)).size) }))
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#call((fd) => fileCall('ftruncate', fd, sizeBytes))
  }

  sync(): Promise<void> {
    return this.#call(() => this.#descriptor.sync())
  }

  datasync(): Promise<void> {
    return this.#call(() => this.#descriptor.datasync())
  }

  close(): Promise<void> {
    this.#closed ??= Promise.allSettled(this.#calls).then(() => this.#descriptor.close())
    return this.#closed
  }

  /**
   * Runs a call unless the file is closed. After `close`, the descriptor number may refer to a client's socket or the
   * null device.
   */
  async #call<T>(work: (fd: number) => Promise<T>): Promise<T> {
    if (this.#closed !== null) throw Object.assign(new Error('file closed'), { code: 'EBADF' })
    const call = work(this.#descriptor.fd)
    this.#calls.add(call)
    return await call.finally(() => this.#calls.delete(call))
  }
}
