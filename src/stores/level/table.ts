// Verifies LevelDB's tables, because LevelDB doesn't check their checksums on read. Entries are safe, since each has
// its own checksum and a unique index and term. But another table may hold an older, intact version of a small record,
// which would resurface if a bit flipped in the newer one's key, and a vote would be lost (H1, H81). Every startup
// therefore verifies the blocks with small records and the index blocks that lead to them. LevelDB may crash the
// process if it finds corruption in any other block.
import { type FileHandle, open, stat } from 'node:fs/promises'
import { retryOnExhaustion } from '../files/exhaustion.js'
import { readInto } from '../files/open-file.js'
import { isFormatError, LevelReader } from './binary-reader.js'
import { hasCrc32c } from './crc32c.js'
import { TABLE } from './keys.js'
import { unpackSnappy } from './snappy.js'

const FOOTER_BYTES = 48
const MAGIC = [0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb]
/** Size of the trailer after each block: compression type (1 byte), CRC-32C (4). */
const TRAILER_BYTES = 5
/** Bytes read in one call from the end of a table, where the index and the filter are. */
const TAIL_BYTES = 48 * 1024

/** Bytes of data blocks that `keysInTable` reads in one call. */
const CHUNK_BYTES = 1024 * 1024

/** The location of a block. */
export interface BlockHandle {
  readonly offset: number
  readonly bytes: number
}

/** Options for checking a table. */
interface TableCheck {
  /** Size according to the manifest. */
  readonly sizeBytes: number
  /** Whether to verify the whole table, or only the blocks that startup relies on. */
  readonly isWhole: boolean
  /**
   * Reusable read buffer, for one table at a time. Allocating megabytes per table would keep the garbage collector
   * busy.
   */
  readonly scratch: Scratch
  /**
   * Called for a damaged data block. Resolving to true means that the block was repaired, and verification continues.
   */
  readonly repair?: ((block: DamagedBlock) => Promise<boolean>) | undefined
}

/** A data block that fails its checksum, and the bounds of its keys according to the table's index. */
export interface DamagedBlock extends BlockHandle {
  readonly problem: string
  /** A key that sorts before every key in the block; null for the table's first block. */
  readonly afterKey: Uint8Array | null
  /** A key that is greater than or equal to every key in the block. */
  readonly upToKey: Uint8Array
}

/** A reusable buffer that grows to the size of the largest table. */
export class Scratch {
  #bytes: Uint8Array = new Uint8Array()

  room(bytes: number): Uint8Array {
    if (this.#bytes.length < bytes) this.#bytes = new Uint8Array(bytes)
    return this.#bytes.subarray(0, bytes)
  }
}

/**
 * Verifies a table. Resolves to a description of the problem, or null if it is intact. Rejects with the file system's
 * error.
 */
export async function tableProblem(path: string, check: TableCheck): Promise<string | null> {
  const file = await open(path, 'r')
  try {
    return await new TableReader(file, check).problem()
  } finally {
    await file.close()
  }
}

/**
 * Checks only that a table file can be read from start to end and has the expected size. LevelDB memory-maps tables, so
 * it would crash the process on an unreadable sector.
 */
export async function readingProblem(path: string, sizeBytes: number, scratch: Scratch): Promise<string | null> {
  const file = await open(path, 'r')
  try {
    // Ask for one extra byte, to detect a file that is too long.
    const bytesRead = await readInto(file, scratch.room(sizeBytes + 1), 0)
    return bytesRead === sizeBytes ? null : wrongSize(bytesRead, sizeBytes)
  } finally {
    await file.close()
  }
}

/** Like `tableProblem`, but checks only the file size. */
export async function sizeProblem(path: string, sizeBytes: number): Promise<string | null> {
  const { size } = await stat(path)
  return size === sizeBytes ? null : wrongSize(size, sizeBytes)
}

/**
 * Verifies a table's data blocks, and yields the keys of each block. Every key ends with 8 bytes of type and sequence
 * number, and is valid only until the next block is read. Throws a RangeError for a damaged table, or the file system's
 * error.
 */
export async function* keysInTable(path: string, sizeBytes: number): AsyncGenerator<readonly Uint8Array[]> {
  const file = await retryOnExhaustion(() => open(path, 'r'))
  try {
    yield* new TableReader(file, { sizeBytes, isWhole: true, scratch: new Scratch() }).keys()
  } finally {
    await file.close()
  }
}

function wrongSize(bytes: number, sizeBytes: number): string {
  return `it has ${bytes} bytes, not ${sizeBytes}`
}

class TableReader {
  readonly #file: FileHandle
  readonly #sizeBytes: number
  readonly #isWhole: boolean
  readonly #scratch: Scratch
  readonly #repair: TableCheck['repair']
  /** The part of the file that is in memory. */
  #window: { readonly offset: number; readonly bytes: Uint8Array } = { offset: 0, bytes: new Uint8Array() }

  constructor(file: FileHandle, { sizeBytes, isWhole, scratch, repair }: TableCheck) {
    this.#repair = repair
    this.#file = file
    this.#sizeBytes = sizeBytes
    this.#isWhole = isWhole
    this.#scratch = scratch
  }

  async problem(): Promise<string | null> {
    const { size } = await this.#file.stat()
    if (size !== this.#sizeBytes || size < FOOTER_BYTES) return wrongSize(size, this.#sizeBytes)
    const bytes = this.#isWhole ? size : Math.min(size, TAIL_BYTES)
    await this.#load({ offset: size - bytes, bytes })
    try {
      await this.#verify()
      return null
    } catch (error) {
      if (isFormatError(error)) return error.message
      throw error
    }
  }

  async *keys(): AsyncGenerator<readonly Uint8Array[]> {
    const { index } = await this.#footer()
    for (const { value } of recordsIn(unpacked(await this.#block(index)))) {
      const { offset, bytes } = handleIn(new LevelReader(value))
      if (this.#inWindow({ offset, bytes: bytes + TRAILER_BYTES }) === null) {
        await this.#load({ offset, bytes: Math.min(CHUNK_BYTES, this.#sizeBytes - offset) })
      }
      // Don't limit the unpacked size: a data block must fit a value of any size, and this block has passed its
      // checksum.
      const block = unpacked(await this.#block({ offset, bytes }), Number.POSITIVE_INFINITY)
      yield Array.from(recordsIn(block), ({ key }) => key)
    }
  }

  async #footer(): Promise<{ readonly filters: BlockHandle; readonly index: BlockHandle }> {
    const footer = await this.#read({ offset: this.#sizeBytes - FOOTER_BYTES, bytes: FOOTER_BYTES })
    if (MAGIC.some((byte, at) => footer[FOOTER_BYTES - 8 + at] !== byte)) {
      throw new RangeError('its last bytes are wrong')
    }
    const reader = new LevelReader(footer)
    return { filters: handleIn(reader), index: handleIn(reader) }
  }

  async #verify(): Promise<void> {
    const { filters, index } = await this.#footer()
    for (const { value } of recordsIn(unpacked(await this.#block(filters)))) {
      await this.#block(handleIn(new LevelReader(value)))
    }
    // Blocks are sorted by key, with the small records first. A block's index key is at or after its last key.
    let afterKey: Uint8Array | null = null
    for (const { key, value } of recordsIn(unpacked(await this.#block(index)))) {
      const handle = handleIn(new LevelReader(value))
      try {
        await this.#block(handle)
      } catch (error) {
        if (!isFormatError(error)) throw error
        if ((await this.#repair?.({ ...handle, problem: error.message, afterKey, upToKey: key })) !== true) throw error
      }
      if (!this.#isWhole && (key[0] ?? 0) >= TABLE.entry) break
      afterKey = key
    }
  }

  /**
   * Reads and verifies a block, including its trailing compression type byte. Throws a RangeError with the offset of a
   * corrupt block.
   */
  async #block({ offset, bytes }: BlockHandle): Promise<Uint8Array> {
    if (offset + bytes + TRAILER_BYTES > this.#sizeBytes) {
      throw new RangeError(`the block at byte ${offset} ends beyond the file`)
    }
    const block = await this.#read({ offset, bytes: bytes + TRAILER_BYTES })
    const stored = new DataView(block.buffer, block.byteOffset + bytes + 1, 4).getUint32(0, true)
    if (!hasCrc32c(block, { from: 0, to: bytes + 1, stored })) {
      throw new RangeError(`the block at byte ${offset} fails its checksum`)
    }
    return block.subarray(0, bytes + 1)
  }

  /**
   * Reads a part of the file into the scratch buffer. This invalidates the blocks that were read into that buffer
   * earlier.
   */
  async #load({ offset, bytes }: BlockHandle): Promise<void> {
    this.#window = { offset, bytes: await this.#fill(this.#scratch.room(bytes), offset) }
  }

  #inWindow({ offset, bytes }: BlockHandle): Uint8Array | null {
    const start = offset - this.#window.offset
    return start >= 0 && start + bytes <= this.#window.bytes.length
      ? this.#window.bytes.subarray(start, start + bytes)
      : null
  }

  async #read(part: BlockHandle): Promise<Uint8Array> {
    return this.#inWindow(part) ?? (await this.#fill(new Uint8Array(part.bytes), part.offset))
  }

  async #fill(buffer: Uint8Array, offset: number): Promise<Uint8Array> {
    if ((await readInto(this.#file, buffer, offset)) < buffer.length) throw new RangeError('it ends too early')
    return buffer
  }
}

function unpacked(block: Uint8Array, maxBytes?: number): Uint8Array {
  const content = block.subarray(0, -1)
  return block.at(-1) === 0 ? content : unpackSnappy(content, maxBytes)
}

function handleIn(reader: LevelReader): BlockHandle {
  return { offset: reader.varint(), bytes: reader.varint() }
}

/** Yields the keys and values in a table block. Each key is prefix-compressed against the previous key. */
function* recordsIn(block: Uint8Array): Generator<{ readonly key: Uint8Array; readonly value: Uint8Array }> {
  const restarts = new LevelReader(block.subarray(-4)).fixed32()
  const reader = new LevelReader(block.subarray(0, Math.max(0, block.length - 4 - 4 * restarts)))
  let key: Uint8Array = new Uint8Array()
  while (!reader.isAtEnd) {
    const shared = reader.varint()
    const own = reader.varint()
    const length = reader.varint()
    const rest = reader.bytes(own)
    key = shared === 0 ? rest : Buffer.concat([key.subarray(0, shared), rest])
    yield { key, value: reader.bytes(length) }
  }
}
