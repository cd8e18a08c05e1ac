// The files with which processes claim a directory: their names, and how a heartbeat file is read and rewritten. Each
// operation reopens the file, because NFS and SMB fetch other machines' changes only on open; only on a local disk does
// the file stay open between heartbeat renewals. Renewal is built to work even on a full disk and without a free
// descriptor, because an owner that can't renew its heartbeat must stop writing.
import { closeSync, fstatSync, futimesSync, openSync, readdirSync, readSync, writeSync } from 'node:fs'
import { type FileHandle, open, readdir, stat, unlink } from 'node:fs/promises'
import { devNull } from 'node:os'
import { join } from 'node:path'
import { crc32 } from '../../codec/crc32.js'
import { hasCode } from '../../values.js'
import { lacksDescriptors } from './descriptor-reserve.js'
import { isExhaustion, retryOnExhaustion } from './exhaustion.js'
import { isLocal } from './file-system.js'

/** Name prefix of a heartbeat file, followed by the claim's id. */
export const HEARTBEAT_PREFIX = 'owner-'
/** Name prefix of a lock socket, followed by the claim's id. */
export const SOCKET_PREFIX = 'lock-'
/** State field in the heartbeat file of a process that is acquiring the directory. */
export const STATE_STARTING = '"state":"starts"'
/**
 * State field in the owner's heartbeat file. It has the same length as `STATE_STARTING`, because the file is overwritten in
 * place.
 */
export const STATE_OWNER = '"state":"serves"'

/** Mode of a heartbeat file. Any user of the directory must be able to read who owns it. */
const ALL_READ = 0o644
/**
 * On a full disk, a heartbeat is encoded in the file's mtime. These upper bits of the mtime (in seconds) encode the
 * process's state, and give dates from 1987 and from 1991 onwards. No real clock shows such dates: even a reset clock
 * starts at 1970, 1980, 2000 or 2010.
 */
const TIMES = { [STATE_STARTING]: 0x4, [STATE_OWNER]: 0x5 } as const
const STATE_SHIFT = 27
/** Upper bound for the size of a heartbeat file. */
const MAX_HEARTBEAT_BYTES = 1024
/**
 * Mask for the checksum bits in an mtime that encodes a heartbeat. The lowest bit is unused, because some file systems
 * store only even seconds.
 */
const EVEN_BITS = 0x07fffffe

/** The part of a FileHandle that is needed for a heartbeat file. */
interface HeartbeatFile {
  stat(): Promise<{ readonly mtimeMs: number }>
  read(buffer: Buffer, offset: number, length: number, position: number): Promise<{ readonly bytesRead: number }>
  write(text: string, position: number): Promise<unknown>
  utimes(accessed: number, modified: number): Promise<void>
  close(): Promise<void>
}

/** Returns the claim ids of all heartbeat files, or of all sockets, among `names`. */
export function idsAmong(
  names: readonly string[],
  kind: typeof HEARTBEAT_PREFIX | typeof SOCKET_PREFIX,
): readonly string[] {
  return names.filter((name) => name.startsWith(kind)).map((name) => name.slice(kind.length))
}

/** Operations on heartbeat files. Each is visible to other machines as soon as it resolves. */
export class OwnerFiles {
  readonly #directory: string
  /**
   * A private spare descriptor that snapshots can't use up. Without it, a server that hits its file limit with clients
   * would stop.
   */
  #spare: number | null = null
  /**
   * Set if the last heartbeat couldn't be written because the disk was full. `text` is the intended content, and
   * `seems` is what reading the file returns instead.
   */
  #unwritten: { readonly seems: string; readonly text: string } | null = null
  /** This process's heartbeat file, if it is on a local disk. */
  #own: { readonly name: string; readonly file: FileHandle; readonly inode: bigint } | null = null

  constructor(directory: string) {
    this.#directory = directory
  }

  names(): Promise<readonly string[]> {
    return this.#orWithSpare(
      () => readdir(this.#directory),
      () => readdirSync(this.#directory),
    )
  }

  async create(name: string, text: string): Promise<void> {
    const file = await retryOnExhaustion(() => open(join(this.#directory, name), 'wx+', ALL_READ))
    try {
      await this.#writeHeartbeat(file, text)
      if (await isLocal(this.#directory)) this.#own = { name, file, inode: (await file.stat({ bigint: true })).ino }
    } finally {
      if (this.#own === null) await file.close()
    }
    this.#keepSpare()
  }

  /** Reads a heartbeat file. Resolves to null if it doesn't exist. */
  async read(name: string): Promise<string | null> {
    return await this.#with(name, 'r', contentOf)
  }

  /**
   * Overwrites a heartbeat file if `isOwn` accepts its current content. Returns false if it doesn't, or if the file is
   * missing.
   */
  async renew(name: string, text: string, isOwn: (found: string) => boolean): Promise<boolean> {
    const rewrite = async (file: HeartbeatFile): Promise<boolean> => {
      const found = await contentOf(file)
      if (!isOwn(found === this.#unwritten?.seems ? this.#unwritten.text : found)) return false
      await this.#writeHeartbeat(file, text)
      return true
    }
    const kept = await this.#keptFile(name)
    return kept === null ? ((await this.#with(name, 'r+', rewrite)) ?? false) : await rewrite(kept)
  }

  /** Removes a file. A missing file is not an error. */
  async remove(name: string): Promise<void> {
    await unlink(join(this.#directory, name)).catch(nullIfMissing)
  }

  /** Closes the descriptors that are kept open. Idempotent. */
  async close(): Promise<void> {
    const own = this.#own
    this.#own = null
    this.#closeSpare()
    await own?.file.close()
  }

  /** Returns the heartbeat file that is kept open; null if it has since been deleted or replaced. */
  async #keptFile(name: string): Promise<HeartbeatFile | null> {
    if (this.#own?.name !== name) return null
    const { file, inode } = this.#own
    const found = await stat(join(this.#directory, name), { bigint: true }).catch(nullIfMissing)
    if (found?.ino !== inode) return null
    return {
      stat: async () => ({ mtimeMs: Number(found.mtimeMs) }),
      read: (...where) => file.read(...where),
      write: (text, position) => file.write(text, position),
      utimes: async (accessed, modified) => {
        await file.utimes(accessed, modified)
        found.mtimeMs = (await file.stat({ bigint: true })).mtimeMs
      },
      close: async () => {},
    }
  }

  #closeSpare(): void {
    if (this.#spare !== null) closeSync(this.#spare)
    this.#spare = null
  }

  /**
   * Writes the heartbeat text. On a full disk, encodes the state and a checksum of the text in the file's mtime
   * instead.
   */
  async #writeHeartbeat(file: HeartbeatFile, text: string): Promise<void> {
    try {
      await file.write(text, 0)
      this.#unwritten = null
    } catch (error) {
      if (!isExhaustion(error)) throw error
      const state = text.includes(STATE_OWNER) ? STATE_OWNER : STATE_STARTING
      const seconds = TIMES[state] * 2 ** STATE_SHIFT + (crc32(Buffer.from(text)) & EVEN_BITS)
      await file.utimes(seconds, seconds)
      this.#unwritten = { seems: await contentOf(file), text }
    }
  }

  async #with<T>(name: string, flags: string, work: (file: HeartbeatFile) => Promise<T>): Promise<T | null> {
    const path = join(this.#directory, name)
    const file = await this.#orWithSpare<HeartbeatFile>(
      () => open(path, flags),
      () => fileAt(openSync(path, flags), () => this.#keepSpare()),
    ).catch(nullIfMissing)
    if (file === null) return null
    try {
      return await work(file).catch(nullIfMissing)
    } finally {
      await file.close()
    }
  }

  /**
   * Runs `work`. If no file descriptor is available, closes the spare descriptor and runs the synchronous `workAtOnce`
   * instead, before an incoming client connection can take the freed descriptor.
   */
  #orWithSpare<T>(work: () => Promise<T>, workAtOnce: () => T): Promise<T> {
    return retryOnExhaustion(async () => {
      try {
        return await work()
      } catch (error) {
        if (!lacksDescriptors(error) || this.#spare === null) throw error
      }
      this.#closeSpare()
      try {
        return workAtOnce()
      } finally {
        this.#keepSpare()
      }
    })
  }

  #keepSpare(): void {
    try {
      this.#spare ??= openSync(devNull, 'r')
    } catch {
      // Continue without a spare: no descriptor is free, or the null device is not allowed, as under Node's permission
      // model.
    }
  }
}

/** Wraps a descriptor with synchronous calls. `onClosed` runs in the same event loop turn that frees the descriptor. */
function fileAt(descriptor: number, onClosed: () => void): HeartbeatFile {
  return {
    stat: async () => fstatSync(descriptor),
    read: async (...where) => ({ bytesRead: readSync(descriptor, ...where) }),
    write: async (text, position) => writeSync(descriptor, text, position),
    utimes: async (accessed, modified) => futimesSync(descriptor, accessed, modified),
    close: async () => {
      closeSync(descriptor)
      onClosed()
    },
  }
}

async function contentOf(file: HeartbeatFile): Promise<string> {
  const buffer = Buffer.alloc(MAX_HEARTBEAT_BYTES)
  // Read from an explicit position, because the file may have been read before.
  const [{ mtimeMs }, { bytesRead }] = await Promise.all([file.stat(), file.read(buffer, 0, MAX_HEARTBEAT_BYTES, 0)])
  const seconds = Math.floor(mtimeMs / 1_000)
  const state = ([STATE_STARTING, STATE_OWNER] as const).find((each) => TIMES[each] === seconds >> STATE_SHIFT)
  const text = buffer.toString('utf8', 0, bytesRead)
  return state === undefined ? text : `${text}{${state},"beat":${seconds}}\n`
}

/**
 * Maps a missing file to null. ESTALE means that another machine removed the file and this machine's cache is stale.
 */
function nullIfMissing(error: unknown): null {
  if (hasCode(error, 'ENOENT', 'ESTALE')) return null
  throw error
}
