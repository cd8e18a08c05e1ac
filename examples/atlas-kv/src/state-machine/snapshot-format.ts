// The snapshot format: a stream of length-prefixed records. The first holds the magic, format version and log time; the
// last holds the key count and the SHA-256 of everything before it. In format 2, a database record precedes the keys of
// that database. Format 1 is written while only database 0 has keys, which is always so at state version 1. A chunk is
// at most CHUNK_BYTES, however large the values are (H61). A restore trusts nothing until it has verified the last
// record (H60, H89), and never modifies the live state.
import { createHash } from 'node:crypto'
import { RaftError } from 'helios-raft'
import { ByteReader, ByteWriter, varintSize } from './bytes.js'
import type { ByteString } from './byte-string.js'
import type { KeyPart } from './key-table.js'
import { DATABASES, KvState } from './kv-state.js'
import { type KvEntry, NEVER, storedValue } from './stored-value.js'

/** Maximum size of a snapshot chunk, in bytes. */
export const CHUNK_BYTES: number = 64 * 1024
/** Maximum record size, with headroom for a value at the command size limit. */
const MAX_RECORD_BYTES = 64 * 1024 * 1024
const MAGIC = 'ATLASKV1'
const ONE_DATABASE = 1
const NUMBERED_DATABASES = 2
const RECORD = { header: 1, entry: 2, database: 3, end: 4 }
const LENGTH_BYTES = 4
/** Size of a record's header: its length and type. */
const HEAD_BYTES: number = LENGTH_BYTES + 1
const DIGEST_BYTES = 32

interface Capture {
  readonly logTime: number
  /** Number of unexpired keys. */
  readonly count: number
  readonly databases: readonly { readonly number: number; readonly parts: readonly KeyPart[] }[]
}

/** Captures the current state. The bytes are encoded lazily, as the stream is read. */
export function captureSnapshot(state: KvState, signal: AbortSignal): AsyncIterable<Uint8Array> {
  const databases = [...state.databases.entries()].filter(([, { size }]) => size > 0)
  return stream(
    {
      logTime: state.logTime,
      count: databases.reduce((sum, [, { size }]) => sum + size, 0),
      databases: databases.map(([number, database]) => ({ number, parts: database.capture() })),
    },
    signal,
  )
}

async function* stream(capture: Capture, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  for (const chunk of chunksOf(capture)) {
    signal.throwIfAborted()
    // Hash whole chunks, because the overhead of a call per record would exceed the cost of hashing.
    hash.update(chunk)
    yield chunk
  }
  yield endOf(capture.count, hash.digest())
}

/** Encodes all records except the end record, writing them directly into the chunk buffers. */
function* chunksOf({ logTime, databases }: Capture): Generator<Uint8Array> {
  let writer = new ByteWriter(CHUNK_BYTES)
  begin(writer, RECORD.header, MAGIC.length + 2 + varintSize(logTime))
  writer.text(MAGIC)
  writer.byte(databases.some(({ number }) => number > 0) ? NUMBERED_DATABASES : ONE_DATABASE)
  writer.varint(logTime)
  for (const { number, parts } of databases) {
    if (number > 0) {
      if (HEAD_BYTES + 1 > writer.left) {
        yield writer.written
        writer = new ByteWriter(CHUNK_BYTES)
      }
      begin(writer, RECORD.database, 1)
      writer.byte(number)
    }
    for (const [key, entry] of liveEntries(parts, logTime)) {
      const bodyBytes = entrySize(key, entry)
      if (HEAD_BYTES + bodyBytes > writer.left) {
        yield* cut(writer.written)
        writer = new ByteWriter(Math.max(CHUNK_BYTES, HEAD_BYTES + bodyBytes))
      }
      const end = writer.length + HEAD_BYTES + bodyBytes
      begin(writer, RECORD.entry, bodyBytes)
      writeEntry(writer, key, entry)
      if (writer.length !== end) throw new Error('an entry of a snapshot was written to another size than computed')
    }
  }
  yield* cut(writer.written)
}

function* liveEntries(parts: readonly KeyPart[], logTime: number): Generator<[ByteString, KvEntry]> {
  for (const part of parts) for (const item of part) if (item[1].expireAt > logTime) yield item
}

function* cut(bytes: Uint8Array): Generator<Uint8Array> {
  for (let from = 0; from < bytes.length; from += CHUNK_BYTES) yield bytes.subarray(from, from + CHUNK_BYTES)
}

function endOf(count: number, digest: Uint8Array): Uint8Array {
  const bodyBytes = varintSize(count) + DIGEST_BYTES
  const writer = new ByteWriter(HEAD_BYTES + bodyBytes)
  begin(writer, RECORD.end, bodyBytes)
  writer.varint(count)
  writer.raw(digest)
  return writer.bytes
}

function begin(writer: ByteWriter, type: number, bodyBytes: number): void {
  writer.uint32(1 + bodyBytes)
  writer.byte(type)
}

function entrySize(key: ByteString, { value, expireAt, index }: KvEntry): number {
  const sizes = varintSize(index) + varintSize(timeOf(expireAt)) + varintSize(key.length) + varintSize(value.length)
  return sizes + key.length + value.length
}

function writeEntry(writer: ByteWriter, key: ByteString, { value, expireAt, index }: KvEntry): void {
  writer.varint(index)
  writer.varint(timeOf(expireAt))
  writer.text(key)
  if (typeof value === 'string') writer.text(value)
  else writer.sized(value)
}

/** Encodes NEVER as 0, which is unambiguous: every real expiry is later than log time, and therefore positive. */
function timeOf(expireAt: number): number {
  return expireAt === NEVER ? 0 : expireAt
}

/**
 * Builds a new state from a stream produced by `captureSnapshot`. Rejects with RAFT_CORRUPTION for any other stream.
 */
export async function restoreSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<KvState> {
  const restore = new Restore()
  let rest: Buffer = Buffer.alloc(0)
  for await (const chunk of chunks) {
    rest = rest.length === 0 ? Buffer.from(chunk) : Buffer.concat([rest, chunk])
    let at = 0
    while (rest.length - at >= LENGTH_BYTES) {
      const length = rest.readUInt32BE(at)
      if (length < 1 || length > MAX_RECORD_BYTES) throw corrupt(`a record claims ${length} bytes`)
      if (rest.length - at - LENGTH_BYTES < length) break
      restore.take(rest.subarray(at, at + LENGTH_BYTES + length))
      at += LENGTH_BYTES + length
    }
    rest = rest.subarray(at)
  }
  if (rest.length > 0) throw corrupt('it ends within a record')
  return restore.finish()
}

class Restore {
  readonly #state = new KvState()
  readonly #hash = createHash('sha256')
  #stage: 'header' | 'body' | 'ended' = 'header'
  #format = ONE_DATABASE
  #database = 0

  take(bytes: Buffer): void {
    const reader = new ByteReader(bytes.subarray(LENGTH_BYTES), 'a record of a snapshot')
    const type = reader.byte()
    if (this.#stage === 'ended') throw corrupt('records follow its end')
    if ((this.#stage === 'header') !== (type === RECORD.header)) throw corrupt(`a record of type ${type} is misplaced`)
    if (type === RECORD.end) this.#end(reader)
    else {
      this.#hash.update(bytes)
      this.#body(type, reader)
    }
    reader.end()
  }

  finish(): KvState {
    if (this.#stage !== 'ended') throw corrupt('it has no end')
    return this.#state
  }

  #body(type: number, reader: ByteReader): void {
    if (type === RECORD.header) {
      if (reader.text() !== MAGIC) throw corrupt('it is not a snapshot of Atlas KV')
      this.#format = reader.byte()
      if (this.#format !== ONE_DATABASE && this.#format !== NUMBERED_DATABASES) {
        throw corrupt(`its format is version ${this.#format}, this program reads up to ${NUMBERED_DATABASES}`)
      }
      this.#state.advance(reader.varint())
      this.#stage = 'body'
    } else if (type === RECORD.database && this.#format === NUMBERED_DATABASES) {
      const number = reader.byte()
      if (number <= this.#database || number >= DATABASES) throw corrupt(`database ${number} is misplaced`)
      this.#database = number
    } else if (type === RECORD.entry) {
      const index = reader.varint()
      const time = reader.varint()
      const key = reader.text()
      const entry = { index, expireAt: time === 0 ? NEVER : time, value: storedValue(reader.sizedView()) }
      this.#state.database(this.#database).put(key, entry)
    } else {
      throw corrupt(`there is no record of type ${type}`)
    }
  }

  #end(reader: ByteReader): void {
    const count = reader.varint()
    const held = this.#state.databases.reduce((sum, { size }) => sum + size, 0)
    if (count !== held) throw corrupt(`it names ${count} keys and holds ${held}`)
    const expected = this.#hash.digest()
    for (const byte of expected) if (reader.byte() !== byte) throw corrupt('its digest does not match')
    this.#stage = 'ended'
  }
}

function corrupt(why: string): RaftError {
  return new RaftError(
    'RAFT_CORRUPTION',
    `the snapshot of the key-value state can't be restored: ${why}. Nothing was changed; fetch it again from a peer.`,
  )
}
