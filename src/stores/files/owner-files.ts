// The files by which processes claim a directory: their names, and how a sign of life is read and rewritten. Opens the
// file again for each step: that is when NFS and SMB ask the server for what other machines have written. An owner that
// can't renew its sign must not write, so renewing also works on a full disk and in a process without a free descriptor.
import { closeSync, fstatSync, futimesSync, openSync, readdirSync, readSync, writeSync } from 'node:fs'
import { open, readdir, unlink } from 'node:fs/promises'
import { devNull } from 'node:os'
import { join } from 'node:path'
import { crc32 } from '../../codec/crc32.js'
import { hasCode } from '../../values.js'
import { lacksDescriptors } from './descriptor-reserve.js'
import { isExhaustion, retryOnExhaustion } from './exhaustion.js'

/** The name of a sign of life is this, and then the id of its claim. */
export const SIGN = 'owner-'
/** The same for a socket. */
export const SOCKET = 'lock-'
/** In the sign of a process that wants the directory. */
export const STARTS = '"state":"starts"'
/** In the owner's sign. The same length as the other one, since each text replaces the one before in place. */
export const SERVES = '"state":"serves"'

/** Anyone who may use the directory must be able to read who owns it. */
const ALL_READ = 0o644
/**
 * The upper bits of a time in seconds that encodes a text: from 1987 on and from 1991 on. No clock shows such a time,
 * not even that of a machine that has lost the time: those begin in 1970, 1980, 2000 or 2010.
 */
const TIMES = { [STARTS]: 0x4, [SERVES]: 0x5 } as const
const STATE_SHIFT = 27
/** More than any text has. */
const MOST_BYTES = 1024
/** Some file systems keep even seconds only. */
const EVEN_BITS = 0x07fffffe

/** The part of a FileHandle that a sign needs. */
interface SignFile {
  stat(): Promise<{ readonly mtimeMs: number }>
  read(buffer: Buffer, offset: number, length: number, position: number): Promise<{ readonly bytesRead: number }>
  write(text: string, position: number): Promise<unknown>
  utimes(accessed: number, modified: number): Promise<void>
  close(): Promise<void>
}

/** The ids of all signs, or of all sockets. */
export function idsAmong(names: readonly string[], kind: typeof SIGN | typeof SOCKET): readonly string[] {
  return names.filter((name) => name.startsWith(kind)).map((name) => name.slice(kind.length))
}

/** Another machine sees each step as soon as it has resolved. */
export class OwnerFiles {
  readonly #directory: string
  /** A descriptor of its own, which no snapshot can use up. Without it, a server with as many clients as files would stop. */
  #spare: number | null = null
  /** What the own sign seems to hold, if a text didn't fit. */
  #untold: { readonly seems: string; readonly text: string } | null = null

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
    await this.#tell(file, text).finally(() => file.close())
    this.#keepSpare()
  }

  /** Null when there is no such file. */
  async read(name: string): Promise<string | null> {
    return await this.#with(name, 'r', contentOf)
  }

  /** Reads a file, and overwrites it if `isOwn` says so. Returns false if it doesn't, or if there is none. */
  async renew(name: string, text: string, isOwn: (found: string) => boolean): Promise<boolean> {
    const isRenewed = await this.#with(name, 'r+', async (file) => {
      const found = await contentOf(file)
      if (!isOwn(found === this.#untold?.seems ? this.#untold.text : found)) return false
      await this.#tell(file, text)
      return true
    })
    return isRenewed ?? false
  }

  /** Also resolves when there is no such file. */
  async remove(name: string): Promise<void> {
    await unlink(join(this.#directory, name)).catch(nullIfMissing)
  }

  /** Gives back the spare descriptor. Idempotent. */
  close(): void {
    if (this.#spare !== null) closeSync(this.#spare)
    this.#spare = null
  }

  /** On a full disk a new file can't hold a text. Then the time of its last change tells the state, and changes as the text would. */
  async #tell(file: SignFile, text: string): Promise<void> {
    try {
      await file.write(text, 0)
      this.#untold = null
    } catch (error) {
      if (!isExhaustion(error)) throw error
      const state = text.includes(SERVES) ? SERVES : STARTS
      const seconds = TIMES[state] * 2 ** STATE_SHIFT + (crc32(Buffer.from(text)) & EVEN_BITS)
      await file.utimes(seconds, seconds)
      this.#untold = { seems: await contentOf(file), text }
    }
  }

  async #with<T>(name: string, flags: string, work: (file: SignFile) => Promise<T>): Promise<T | null> {
    const path = join(this.#directory, name)
    const file = await this.#orWithSpare<SignFile>(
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

  /** `workAtOnce` runs in the same turn in which the spare descriptor is given up, before a client can get it. */
  #orWithSpare<T>(work: () => Promise<T>, workAtOnce: () => T): Promise<T> {
    return retryOnExhaustion(async () => {
      try {
        return await work()
      } catch (error) {
        if (!lacksDescriptors(error) || this.#spare === null) throw error
      }
      this.close()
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
      // There is none now, or the process may not open that file, as under Node's permission model: it does without.
    }
  }
}

/** Calls `onClosed` in the turn in which the descriptor becomes free. */
function fileAt(descriptor: number, onClosed: () => void): SignFile {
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

async function contentOf(file: SignFile): Promise<string> {
  const buffer = Buffer.alloc(MOST_BYTES)
  // By position: the file may have been read before.
  const [{ mtimeMs }, { bytesRead }] = await Promise.all([file.stat(), file.read(buffer, 0, MOST_BYTES, 0)])
  const seconds = Math.floor(mtimeMs / 1_000)
  const state = ([STARTS, SERVES] as const).find((each) => TIMES[each] === seconds >> STATE_SHIFT)
  const text = buffer.toString('utf8', 0, bytesRead)
  return state === undefined ? text : `${text}{${state},"beat":${seconds}}\n`
}

/** ESTALE: another machine removed it, and this one had not heard of it. */
function nullIfMissing(error: unknown): null {
  if (hasCode(error, 'ENOENT', 'ESTALE')) return null
  throw error
}
