// Stores a log's markers (small named records, such as "this state is damaged") as plain text files in its folder, so
// that an operator can read and delete them. They are not part of the log format.
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { LogMarkers } from '../../interfaces/log-store.js'
import { hasCode } from '../../base/values.js'
import { changeFile, type DirectoryGuard, fileFailure, syncDirectory } from './directory.js'
import { writeSome } from './file-calls.js'
import { openDescriptor, openFile, readInto } from './open-file.js'

const OWNER_ONLY = 0o600

export class MarkerFiles implements LogMarkers {
  readonly #folder: string
  readonly #guard: DirectoryGuard

  constructor(folder: string, guard: DirectoryGuard) {
    this.#folder = folder
    this.#guard = guard
  }

  async read(name: string): Promise<string | null> {
    const path = join(this.#folder, name)
    try {
      return await readText(path)
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return null
      throw fileFailure(`The file '${path}' can't be read`, error)
    }
  }

  async write(name: string, text: string | null): Promise<void> {
    const path = join(this.#folder, name)
    const replace = async (): Promise<void> => {
      if (text === null) await rm(path, { force: true })
      else {
        await writeSynced(`${path}.new`, Buffer.from(text))
        await rename(`${path}.new`, path)
      }
      await syncDirectory(this.#folder)
    }
    try {
      await changeFile(this.#guard, replace)
    } catch (error) {
      throw fileFailure(`The file '${path}' can't be written`, error)
    }
  }

  describe(name: string): string {
    return `the file '${join(this.#folder, name)}'`
  }
}

/** Like `readFile`, but can use the descriptor reserve. */
async function readText(path: string): Promise<string> {
  const file = await openFile(path, 'r')
  try {
    // One more byte, so that reading a directory fails even where its size is 0.
    const bytes = Buffer.alloc((await file.stat()).size + 1)
    return bytes.toString('utf8', 0, await readInto(file, bytes, 0))
  } finally {
    await file.close()
  }
}

/** Like `writeFile` with `flush`, but can use the descriptor reserve. */
async function writeSynced(path: string, bytes: Uint8Array): Promise<void> {
  const file = await openDescriptor(path, 'w', OWNER_ONLY)
  try {
    for (let done = 0; done < bytes.length;) done += await writeSome(file.fd, bytes.subarray(done), done)
    await file.sync()
  } finally {
    await file.close()
  }
}
