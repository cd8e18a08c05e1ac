// The format of a combined snapshot: a table with the name and version of each part, followed by each part's bytes in
// fixed-size blocks. Equal states therefore produce equal bytes, regardless of how a part splits its chunks.
import { ByteReader, ByteWriter } from '../codec/binary.js'
import { RaftError } from '../base/errors.js'
import type { ChunkBuffer } from '../base/chunk-buffer.js'
import { isBytes, kindOf } from '../base/values.js'

/** Magic number at the start of a combined snapshot: "HRSTPART" in ASCII. */
const MAGIC = Uint8Array.of(0x48, 0x52, 0x53, 0x54, 0x50, 0x41, 0x52, 0x54)
const FORMAT = 1
/** Header size in bytes: magic (8), format (1), table length (4). */
const HEAD_BYTES = 13
const LENGTH_BYTES = 4
/** Size of every block except the last one of a part. */
const BLOCK_BYTES: number = 64 * 1024
/**
 * Sanity limit for the size of a snapshot's table of parts. Even a table with 255 names of 64 characters is far
 * smaller.
 */
const MAX_TABLE_BYTES: number = 64 * 1024

/** One part's entry in the snapshot's table. */
export interface Section {
  readonly name: string
  /** The part's active version; 0 for a part that was new and empty. */
  readonly version: number
}

export function encodeTable(sections: readonly Section[]): Uint8Array {
  const names = sections.map(({ name }) => new TextEncoder().encode(name))
  const tableBytes = names.reduce((sum, name) => sum + 1 + name.length + 4, 1)
  const writer = new ByteWriter(new Uint8Array(HEAD_BYTES + tableBytes), 0)
  writer.raw(MAGIC)
  writer.uint8(FORMAT)
  writer.uint32(tableBytes)
  writer.uint8(sections.length)
  for (const [at, { version }] of sections.entries()) {
    const name = names[at] ?? new Uint8Array(0)
    writer.uint8(name.length)
    writer.raw(name)
    writer.uint32(version)
  }
  return writer.bytes
}

/**
 * Reads the table of part names and versions at the start of a combined snapshot.
 * @throws RaftError RAFT_CORRUPTION, RAFT_VERSION; any error from the stream
 */
export async function readTable(pieces: ChunkBuffer): Promise<readonly Section[]> {
  const head = new ByteReader(await take(pieces, HEAD_BYTES), 'The beginning of the parts')
  const magic = head.copy(MAGIC.length, 'magic')
  if (!magic.every((byte, at) => byte === MAGIC[at])) {
    throw new RaftError(
      'RAFT_CORRUPTION',
      'the snapshot is of a state machine that was not combined: start the program that wrote it, or make that state machine a part and name it in the option `adopt` of combine',
    )
  }
  const format = head.uint8('format')
  if (format !== FORMAT) {
    const text = `the parts of the snapshot have format ${format}, not ${FORMAT}: start the release that wrote them`
    throw new RaftError('RAFT_VERSION', text)
  }
  const tableBytes = head.uint32('length of the table')
  if (tableBytes > MAX_TABLE_BYTES) head.fail(`its table claims ${tableBytes} bytes`)
  const table = new ByteReader(await take(pieces, tableBytes), 'The table of the parts')
  const sections = Array.from({ length: table.uint8('count') }, () => {
    const name = new TextDecoder().decode(table.copy(table.uint8('length of a name'), 'name'))
    return { name, version: table.uint32('version') }
  })
  table.end()
  return sections
}

/** Encodes one part's snapshot chunks as length-prefixed blocks, holding at most one block and one chunk in memory. */
export async function* encodeBlocks(chunks: AsyncIterator<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let block = new Uint8Array(0)
  let used = 0
  for (let pulled = await chunks.next(); pulled.done !== true; pulled = await chunks.next()) {
    const { value: chunk } = pulled
    if (!isBytes(chunk)) throw new Error(`it gave ${kindOf(chunk)} where a Uint8Array belongs`)
    // A part shows with an empty chunk that it is making progress.
    if (chunk.length === 0) yield chunk
    for (let at = 0; at < chunk.length;) {
      if (used === 0) block = new Uint8Array(LENGTH_BYTES + BLOCK_BYTES)
      const taken = chunk.subarray(at, at + BLOCK_BYTES - used)
      block.set(taken, LENGTH_BYTES + used)
      at += taken.length
      used += taken.length
      if (used < BLOCK_BYTES) continue
      yield sealed(block, used)
      used = 0
    }
  }
  if (used > 0) yield sealed(block, used)
  // An empty block marks the end of this part's snapshot data.
  yield new Uint8Array(LENGTH_BYTES)
}

/**
 * Reads one part's data from a combined snapshot. The stream `pieces` must be positioned at that part's first block.
 */
export class SectionReader {
  readonly #pieces: ChunkBuffer
  /** Whether this is the last part of the combined snapshot, after which the stream must end. */
  readonly #isLast: boolean
  #isAtEnd = false

  constructor(pieces: ChunkBuffer, isLast: boolean) {
    this.#pieces = pieces
    this.#isLast = isLast
  }

  /**
   * Yields the snapshot chunks for one part's state machine.
   * @throws RaftError RAFT_CORRUPTION; any error from the stream
   */
  async *chunks(): AsyncGenerator<Uint8Array, void> {
    for (let block = await this.#next(); block !== null; block = await this.#next()) yield block
  }

  /**
   * Skips the blocks of a part that isn't restored.
   * @throws RaftError RAFT_CORRUPTION; any error from the stream
   */
  async skip(): Promise<void> {
    while ((await this.#next()) !== null);
  }

  async #next(): Promise<Uint8Array | null> {
    if (this.#isAtEnd) return null
    const length = new ByteReader(await take(this.#pieces, LENGTH_BYTES), 'The length of a block').uint32('length')
    if (length > BLOCK_BYTES) throw damaged(`a block claims ${length} bytes`)
    if (length > 0) return new Uint8Array(await take(this.#pieces, length))
    // Check for trailing bytes before signalling the end of the data. Otherwise the last part's state machine would
    // accept a corrupt snapshot as intact.
    if (this.#isLast && (await this.#pieces.has(1))) throw damaged('bytes follow its last part')
    this.#isAtEnd = true
    return null
  }
}

function sealed(block: Uint8Array<ArrayBuffer>, used: number): Uint8Array {
  new DataView(block.buffer).setUint32(0, used)
  return used === BLOCK_BYTES ? block : block.slice(0, LENGTH_BYTES + used)
}

async function take(pieces: ChunkBuffer, length: number): Promise<Uint8Array> {
  if (!(await pieces.has(length))) throw damaged(`it ends ${length - pieces.heldBytes} bytes too early`)
  const bytes = pieces.peek(length)
  pieces.drop(length)
  return bytes
}

function damaged(reason: string): RaftError {
  return new RaftError('RAFT_CORRUPTION', `the snapshot is damaged or from another program: ${reason}`)
}
