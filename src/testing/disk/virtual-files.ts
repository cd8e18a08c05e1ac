// A directory in memory for the append-only log. It knows what is durable, and what a killed process or a power cut
// leaves of a change under way: any sectors of a write, and any number of the latest name changes that aren't durable
// yet (H80, H81, H123). `FileAccess` decides whether and when a change happens. Nothing here knows about logs.
import type { LogFile, LogFiles } from '../../stores/wal/log-files.js'

/** A disk writes a sector as a whole or not at all. */
export const SECTOR_BYTES = 512

/** A change of the directory or of a file in it, as data: it may be made here and in a copy. */
export type FileChange =
  | { readonly kind: 'create'; readonly name: string; readonly sizeBytes: number }
  | { readonly kind: 'write'; readonly file: number; readonly position: number; readonly bytes: Uint8Array }
  | { readonly kind: 'rename'; readonly from: string; readonly to: string }
  | { readonly kind: 'remove'; readonly name: string }

/** How a process reaches the directory. */
export interface FileAccess {
  /** Settles in its own time, or never if the process is dead by then. `sizeBytes` are read from the disk, 0 if the system has them in memory. */
  look<T>(answer: () => T, sizeBytes?: number): Promise<T>
  /** Settles when the change was made by `commit`; rejects for one that failed. */
  change(change: FileChange): Promise<void>
  /** Same as in `LogFiles`. */
  readonly inAWhile?: ((work: () => void) => void) | undefined
}

/** Never changed, only replaced, so that copies of a directory cost nothing. */
interface StoredFile {
  readonly bytes: Uint8Array
  /** For each sector whose last write isn't durable, by its number, the old bytes that a power cut may bring back. */
  readonly unsynced: ReadonlyMap<number, Uint8Array>
}

export type FileWrite = FileChange & { readonly kind: 'write' }

const ALL_SYNCED: ReadonlyMap<number, Uint8Array> = new Map()

/** Names and the files that they referred to, to undo a change. */
type Undo = readonly (readonly [name: string, file: number | undefined])[]

export class VirtualFiles {
  readonly #files: Map<number, StoredFile>
  readonly #names: Map<string, number>
  /** Changes of names that may not last, oldest first. */
  #unsynced: readonly Undo[]
  #isLocked = false
  #openCount = 0

  /** Empty, or as `origin` is now. */
  constructor(origin?: VirtualFiles) {
    this.#names = new Map(origin === undefined ? [] : origin.#names)
    this.#files = new Map(origin === undefined ? [] : origin.#files)
    this.#unsynced = origin === undefined ? [] : origin.#unsynced
  }

  get names(): readonly string[] {
    return [...this.#names.keys()]
  }

  /** How many files were opened and not closed, ever. */
  get openCount(): number {
    return this.#openCount
  }

  /** What a file holds; not to be changed. */
  bytesOf(name: string): Uint8Array {
    return this.#fileOf(this.#idOf(name)).bytes
  }

  /** The disk flipped some bits of one byte. */
  flip(name: string, { position, bits }: { readonly position: number; readonly bits: number }): void {
    this.overwrite(name, position, [(this.bytesOf(name)[position] ?? 0) ^ bits])
  }

  /** The disk has different bytes there from those that were written. */
  overwrite(name: string, position: number, by: ArrayLike<number>): void {
    const id = this.#idOf(name)
    const { bytes, unsynced } = this.#fileOf(id)
    this.#files.set(id, { bytes: overwritten(bytes, position, by), unsynced })
  }

  /** Removes a name, as another program would, or a disk that lost it. */
  forget(name: string): void {
    this.#names.delete(name)
  }

  /** For one process, until the next crash. */
  attach(access: FileAccess, newSeed: () => number): LogFiles {
    return {
      place: 'a simulated directory',
      lock: () => access.look(() => this.#lock()),
      unlock: () => access.look(() => void (this.#isLocked = false)),
      names: () => access.look(() => this.names),
      create: (name, sizeBytes) => access.change({ kind: 'create', name, sizeBytes }),
      open: (name) => access.look(() => this.#open(name, access)),
      rename: (from, to) => access.change({ kind: 'rename', from, to }),
      remove: (name) => access.change({ kind: 'remove', name }),
      newSeed,
      ...(access.inAWhile === undefined ? {} : { inAWhile: access.inAWhile }),
    }
  }

  /** The change is made, and as durable as `LogFiles` says. */
  commit(change: FileChange): void {
    this.#make(change)
    if (change.kind === 'write') this.#sync(change)
    // One sync of the directory makes all of its names durable.
    if (change.kind === 'rename') this.#unsynced = []
  }

  /** The process was killed after the change was made, but before it was durable. The change can be seen until a power cut. */
  leave(change: FileChange): void {
    this.#make(change)
  }

  /** The power was cut during a write. Only the bytes for which `isNew` returns true were written. */
  tear({ file, position, bytes }: FileWrite, isNew: (position: number) => boolean): void {
    const stored = this.#fileOf(file)
    const mixed = bytes.map((byte, at) => (isNew(position + at) ? byte : (stored.bytes[position + at] ?? 0)))
    this.#files.set(file, { ...stored, bytes: overwritten(stored.bytes, position, mixed) })
  }

  /** The process is gone, and its lock with it. */
  kill(): void {
    this.#isLocked = false
  }

  /** Loses the last `lostNames(count)` changes of names that aren't durable, and the sectors for which `isLost` returns true. */
  cutPower(lostNames: (count: number) => number, isLost: (sector: number) => boolean): void {
    this.kill()
    const keptCount = this.#unsynced.length - lostNames(this.#unsynced.length)
    for (const undo of this.#unsynced.slice(keptCount).reverse()) {
      for (const [name, file] of undo) {
        if (file === undefined) this.#names.delete(name)
        else this.#names.set(name, file)
      }
    }
    this.#unsynced = []
    for (const [id, { bytes, unsynced }] of this.#files) {
      let left = bytes
      for (const [sector, old] of unsynced) if (isLost(sector)) left = overwritten(left, sector * SECTOR_BYTES, old)
      this.#files.set(id, { bytes: left, unsynced: ALL_SYNCED })
    }
  }

  #make(change: FileChange): void {
    if (change.kind === 'write') {
      const { bytes, unsynced } = this.#fileOf(change.file)
      const old = sectorsOf(change).map((sector): [number, Uint8Array] => {
        return [sector, bytes.subarray(sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES)]
      })
      this.#files.set(change.file, {
        bytes: overwritten(bytes, change.position, change.bytes),
        // A sector that wasn't durable before keeps its older bytes for a power cut.
        unsynced: new Map([...old, ...unsynced]),
      })
    } else if (change.kind === 'create') {
      const id = Math.max(0, ...this.#files.keys()) + 1
      this.#files.set(id, { bytes: new Uint8Array(change.sizeBytes), unsynced: ALL_SYNCED })
      this.#rename([[change.name, id]])
    } else if (change.kind === 'remove') {
      this.#idOf(change.name)
      this.#rename([[change.name, undefined]])
    } else if (change.from !== change.to) {
      const id = this.#idOf(change.from)
      this.#rename([
        [change.to, id],
        [change.from, undefined],
      ])
    }
  }

  #rename(now: Undo): void {
    this.#unsynced = [...this.#unsynced, now.map(([name]) => [name, this.#names.get(name)] as const)]
    for (const [name, file] of now) {
      if (file === undefined) this.#names.delete(name)
      else this.#names.set(name, file)
    }
  }

  /** The current bytes at the position of a write; not to be changed. */
  under({ file, position, bytes }: FileWrite): Uint8Array {
    return this.#fileOf(file).bytes.subarray(position, position + bytes.byteLength)
  }

  #sync(change: FileWrite): void {
    const { bytes, unsynced } = this.#fileOf(change.file)
    const synced = new Set(sectorsOf(change))
    this.#files.set(change.file, { bytes, unsynced: new Map([...unsynced].filter(([sector]) => !synced.has(sector))) })
  }

  #lock(): void {
    if (this.#isLocked) throw new Error('the simulated directory is locked')
    this.#isLocked = true
  }

  #open(name: string, access: FileAccess): LogFile {
    const file = this.#idOf(name)
    this.#openCount += 1
    return {
      sizeBytes: this.#fileOf(file).bytes.byteLength,
      read: (position, sizeBytes) =>
        access.look(() => new Uint8Array(this.#fileOf(file).bytes.subarray(position, position + sizeBytes)), sizeBytes),
      write: (position, written) => access.change({ kind: 'write', file, position, bytes: written }),
      close: () => access.look(() => void (this.#openCount -= 1)),
    }
  }

  #idOf(name: string): number {
    const id = this.#names.get(name)
    if (id === undefined) throw new Error(`ENOENT: no such file in the simulated directory: '${name}'`)
    return id
  }

  #fileOf(id: number): StoredFile {
    const file = this.#files.get(id)
    if (file === undefined) throw new Error(`there is no file ${id} in the simulated directory`)
    return file
  }
}

/** The sectors that a write touches. */
export function sectorsOf({ position, bytes }: { readonly position: number; readonly bytes: Uint8Array }): number[] {
  const first = Math.floor(position / SECTOR_BYTES)
  const count = Math.ceil((position + bytes.byteLength) / SECTOR_BYTES) - first
  return Array.from({ length: count }, (_, at) => first + at)
}

function overwritten(bytes: Uint8Array, position: number, by: ArrayLike<number>): Uint8Array {
  const copy = bytes.slice()
  copy.set(by, position)
  return copy
}
