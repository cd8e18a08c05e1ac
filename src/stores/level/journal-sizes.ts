// Reads the size of a LevelDB journal, which every write needs. A `stat` would cost the write a second trip through
// the thread pool, so where `fstat` can't block, the journal is kept open and its size is read synchronously.
import { fstatSync } from 'node:fs'
import { join } from 'node:path'
import { EXACT, fileCall } from '../files/file-calls.js'
import { hasNonBlockingFstat } from '../files/file-system.js'
import { type Descriptor, openWithoutReserve } from '../files/open-file.js'
import { journalName } from './file-names.js'

/** The sizes of the journals in one folder. Calls must not overlap, and none rejects. */
export class JournalSizes {
  readonly #folder: string
  #mayKeepOpen: boolean | undefined
  #open: { readonly journal: number; readonly file: Descriptor } | null = null

  constructor(folder: string) {
    this.#folder = folder
  }

  /**
   * Returns a journal's size, or null if it is unknown, as after LevelDB has deleted that journal.
   * @param keepsOpen - whether the journal may stay open until `release`
   */
  async of(journal: number, keepsOpen = false): Promise<number | null> {
    try {
      if (keepsOpen && this.#open?.journal !== journal) await this.#keepOpen(journal)
      if (this.#open?.journal === journal) {
        const { nlink, size } = fstatSync(this.#open.file.fd)
        // A journal that another program has deleted still grows, but only the file under its name counts. One that was
        // moved, or has another hard link, is noticed only after the next `release`, within a second.
        if (nlink > 0) return size
      }
      const { size } = await fileCall('stat', this.#pathOf(journal), EXACT)
      return Number(size)
    } catch {
      return null
    }
  }

  /** Closes the open journal. Until then, it takes disk space even if LevelDB has deleted it. */
  async release(): Promise<void> {
    await this.#open?.file.close().catch(() => undefined)
    this.#open = null
  }

  async #keepOpen(journal: number): Promise<void> {
    this.#mayKeepOpen ??= await hasNonBlockingFstat(this.#folder)
    if (!this.#mayKeepOpen) return
    await this.release()
    const file = await openWithoutReserve(this.#pathOf(journal), 'r').catch(() => null)
    this.#open = file && { journal, file }
  }

  #pathOf(journal: number): string {
    return join(this.#folder, journalName(journal))
  }
}
