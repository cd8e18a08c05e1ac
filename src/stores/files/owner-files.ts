// The files with which processes claim a directory: their names, and how a heartbeat file is read and rewritten. Each
// operation reopens the file, because NFS and SMB fetch other machines' changes only on open; only on a local disk does
// the file stay open between heartbeat renewals. Renewal is built to work even on a full disk and without a free
// descriptor, because an owner that can't renew its heartbeat must stop writing.
import { closeSync, openSync, readdirSync } from 'node:fs'
import { devNull } from 'node:os'
import { join } from 'node:path'
import { crc32 } from '../../codec/crc32.js'
import { hasCode } from '../../base/values.js'
import { lacksDescriptors } from './descriptor-reserve.js'
import { isExhaustion, retryOnExhaustion } from './exhaustion.js'
import { EXACT, fileCall, readSome, writeSome } from './file-calls.js'
import { isLocal } from './file-system.js'
import { type Descriptor, descriptorOf, openWithoutReserve } from './open-file.js'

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

/** Returns the claim ids of all heartbeat files among `names`. */
export function idsAmong(names: readonly string[]): readonly string[] {
  return names.filter((name) => name.startsWith(HEARTBEAT_PREFIX)).map((name) => name.slice(HEARTBEAT_PREFIX.length))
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
  #own: { readonly name: string; readonly file: Descriptor; readonly inode: bigint } | null = null

  constructor(directory: string) {
    this.#directory = directory
  }

  names(): Promise<readonly string[]> {
    return this.#orWithSpare(
      () => fileCall('readdir', this.#directory),
      () => readdirSync(this.#directory),
    )
  }

  async create(name: string, text: string): Promise<void> {
    const path = join(this.#directory, name)
    const file = await retryOnExhaustion(() => openWithoutReserve(path, 'wx+', ALL_READ))
    try {
      await this.#writeHeartbeat(file, text)
      if (await isLocal(this.#directory)) {
        this.#own = { name, file, inode: (await fileCall('fstat', file.fd, EXACT)).ino }
      }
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
    const rewrite = async (file: Descriptor, mtimeMs?: number): Promise<boolean> => {
      const found = await contentOf(file, mtimeMs)
      if (!isOwn(found === this.#unwritten?.seems ? this.#unwritten.text : found)) return false
      await this.#writeHeartbeat(file, text)
      return true
    }
    const own = this.#own
    const path = join(this.#directory, name)
    // Use the file that is kept open, unless it has since been deleted or replaced.
    const found = own?.name === name ? await fileCall('stat', path, EXACT).catch(nullIfMissing) : null
    if (own !== null && found?.ino === own.inode) return await rewrite(own.file, Number(found.mtimeMs))
    return (await this.#with(name, 'r+', rewrite)) ?? false
  }

  /** Removes a file. A missing file is not an error. */
  async remove(name: string): Promise<void> {
    await fileCall('unlink', join(this.#directory, name)).catch(nullIfMissing)
  }

  /** Closes the descriptors that are kept open. Idempotent. */
  async close(): Promise<void> {
    const own = this.#own
    this.#own = null
    this.#closeSpare()
    await own?.file.close()
  }

  #closeSpare(): void {
    if (this.#spare !== null) closeSync(this.#spare)
    this.#spare = null
  }

  /**
   * Writes the heartbeat text. On a full disk, encodes the state and a checksum of the text in the file's mtime
   * instead.
   */
  async #writeHeartbeat(file: Descriptor, text: string): Promise<void> {
    try {
      await writeSome(file.fd, Buffer.from(text), 0)
      this.#unwritten = null
    } catch (error) {
      if (!isExhaustion(error)) throw error
      const state = text.includes(STATE_OWNER) ? STATE_OWNER : STATE_STARTING
      const seconds = TIMES[state] * 2 ** STATE_SHIFT + (crc32(Buffer.from(text)) & EVEN_BITS)
      await file.utimes(seconds, seconds)
      this.#unwritten = { seems: await contentOf(file), text }
    }
  }

  async #with<T>(name: string, flags: string, work: (file: Descriptor) => Promise<T>): Promise<T | null> {
    const path = join(this.#directory, name)
    const file = await this.#orWithSpare<Descriptor>(
      () => openWithoutReserve(path, flags),
      () => this.#inPlaceOfSpare(openSync(path, flags)),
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

  /** Wraps a descriptor that is closed synchronously, so that the spare takes it back in the same event loop turn. */
  #inPlaceOfSpare(fd: number): Descriptor {
    return descriptorOf(fd, async () => {
      closeSync(fd)
      this.#keepSpare()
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

/** @param knownMtimeMs - saves a call, each of which takes a turn of a busy event loop */
async function contentOf({ fd }: Descriptor, knownMtimeMs?: number): Promise<string> {
  const buffer = Buffer.alloc(MAX_HEARTBEAT_BYTES)
  // One call at a time: if one failed, the descriptor would be closed during the other.
  const mtimeMs = knownMtimeMs ?? Number((await fileCall('fstat', fd, EXACT)).mtimeMs)
  const bytesRead = await readSome(fd, buffer, 0)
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
