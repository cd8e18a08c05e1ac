// The format of sessions in a snapshot. They precede the state machine's bytes, so that state, sessions and log
// position are stored atomically (H51). Without sessions, a snapshot contains only the state machine's bytes. If those
// happen to begin like the session header, an empty table is written first.
import { ByteReader, ByteWriter } from '../../codec/binary.js'
import { RaftError } from '../../base/errors.js'
import { ChunkBuffer } from '../../base/chunk-buffer.js'
import { ignore } from '../../base/promises.js'
import { encodeSessionId, MAX_SESSION_ID_BYTES } from './session-entry.js'
import { answersBytes, type SessionAnswer, type SessionRecord } from './session-record.js'
import { isBytes, kindOf } from '../../base/values.js'

/** Magic bytes that mark the start of the sessions in a snapshot: "HRSTSESS" in ASCII. */
const MAGIC = Uint8Array.of(0x48, 0x52, 0x53, 0x54, 0x53, 0x45, 0x53, 0x53)
const VERSION = 1
/** Header size in bytes: magic (8), version (1), session count (4). */
const HEAD_BYTES = 13
/** Size of the length that precedes each record, in bytes. */
const LENGTH_BYTES = 4
/** Fixed size of a record in bytes: id length (1), five numbers (40), answer count (4). */
const RECORD_BYTES = 45
/** Fixed size of an answer in bytes: sequence, index and term (24), type (1), data length (4). */
const ANSWER_BYTES = 29
/** Sanity limit. Real records are far smaller, so a larger size indicates corruption. */
const MAX_RECORD_BYTES = 64 * 1024 * 1024
/** Records are written to chunks of this size, unless one is larger. */
const CHUNK_BYTES = 64 * 1024

const decoder = new TextDecoder()

const ANSWER_TYPES = ['none', 'value', 'unencodable'] as const

/** Encodes one chunk at a time, when it is requested, so that the event loop is never blocked for long. */
function* encodeSessions(records: readonly SessionRecord[]): Generator<Uint8Array, undefined> {
  let writer = new ByteWriter(new Uint8Array(records.length === 0 ? HEAD_BYTES : CHUNK_BYTES), 0)
  writer.raw(MAGIC)
  writer.uint8(VERSION)
  writer.uint32(records.length)
  for (const record of records) {
    const mostBytes = LENGTH_BYTES + sizeWithoutId(record) + MAX_SESSION_ID_BYTES
    if (writer.offset + mostBytes > writer.bytes.length) {
      yield writer.bytes.subarray(0, writer.offset)
      writer = new ByteWriter(new Uint8Array(Math.max(mostBytes, CHUNK_BYTES)), 0)
    }
    writeRecord(writer, record)
  }
  yield writer.bytes.subarray(0, writer.offset)
}

/** Whether `bytes` matches the session header's magic, as far as it goes. */
function beginsAsSessions(bytes: Uint8Array): boolean {
  return bytes.subarray(0, MAGIC.length).every((byte, at) => byte === MAGIC[at])
}

/** Reads the sessions at the beginning of a snapshot. @throws RaftError RAFT_CORRUPTION, RAFT_VERSION; what the stream throws */
export async function takeSessions(pieces: ChunkBuffer): Promise<readonly SessionRecord[]> {
  if (!(await pieces.has(MAGIC.length)) || !beginsAsSessions(pieces.peek(MAGIC.length))) return []
  const head = new ByteReader(await take(pieces, HEAD_BYTES), 'The beginning of a snapshot')
  head.copy(MAGIC.length, 'magic')
  const version = head.uint8('version')
  if (version !== VERSION) {
    throw new RaftError(
      'RAFT_VERSION',
      `the snapshot has version ${version}, not ${VERSION}: start the version that wrote it`,
    )
  }
  const count = head.uint32('count')
  const records: SessionRecord[] = []
  for (let at = 0; at < count; at++) {
    const size = new ByteReader(await take(pieces, LENGTH_BYTES), 'The length of a session').uint32('length')
    if (size > MAX_RECORD_BYTES) return head.fail(`session ${at} claims ${size} bytes`)
    records.push(decodeRecord(await take(pieces, size)))
  }
  return records
}

/**
 * Streams the encoded sessions followed by the state machine's `chunks`. The first of those chunks is requested as soon
 * as the iterator is created, so that the state is captured before another entry is applied (H52).
 */
export function prependSessions(
  records: readonly SessionRecord[],
  chunks: AsyncIterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  if (typeof (chunks as Partial<typeof chunks> | null | undefined)?.[Symbol.asyncIterator] !== 'function') {
    throw new TypeError(`it gave ${kindOf(chunks)}: give a Uint8Array, or an async iterable of them`)
  }
  return {
    [Symbol.asyncIterator]() {
      const inner = chunks[Symbol.asyncIterator]()
      // Some iterators return plain values, as those of arrays do.
      const first = Promise.resolve(inner.next())
      first.catch(ignore)
      return new SessionsFirst(records, inner, first)
    },
  }
}

class SessionsFirst implements AsyncIterator<Uint8Array> {
  readonly #records: readonly SessionRecord[]
  readonly #inner: AsyncIterator<Uint8Array>
  /** The state machine's first chunk, which was requested in advance and is yielded after the sessions. */
  #first: Promise<IteratorResult<Uint8Array>> | null
  /**
   * Iterator over the encoded sessions that precede the state; null until it is known whether the snapshot needs a
   * session header.
   */
  #head: Iterator<Uint8Array, undefined> | null = null

  constructor(
    records: readonly SessionRecord[],
    inner: AsyncIterator<Uint8Array>,
    first: Promise<IteratorResult<Uint8Array>>,
  ) {
    this.#records = records
    this.#inner = inner
    this.#first = first
  }

  async next(): Promise<IteratorResult<Uint8Array>> {
    this.#head ??= (await this.#needsHead()) ? encodeSessions(this.#records) : [][Symbol.iterator]()
    const own = this.#head.next()
    if (own.done !== true) return own
    const pulled = this.#first ?? this.#inner.next()
    this.#first = null
    return await pulled
  }

  async return(): Promise<IteratorResult<Uint8Array>> {
    await this.#inner.return?.()
    return { done: true, value: undefined }
  }

  async #needsHead(): Promise<boolean> {
    if (this.#records.length > 0) return true
    let first = await (this.#first ?? this.#inner.next())
    while (first.done !== true && first.value.length === 0) first = await this.#inner.next()
    this.#first = Promise.resolve(first)
    return first.done !== true && isBytes(first.value) && beginsAsSessions(first.value)
  }
}

/**
 * Strips the client sessions from a snapshot, because a new cluster has different clients.
 * @throws RaftError RAFT_CORRUPTION, RAFT_VERSION; any error from the stream
 */
export async function* withoutSessions(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const pieces = new ChunkBuffer(chunks, 'the snapshot')
  try {
    await takeSessions(pieces)
    yield* prependSessions([], pieces.rest())
  } finally {
    await pieces.close()
  }
}

async function take(pieces: ChunkBuffer, length: number): Promise<Uint8Array> {
  if (!(await pieces.has(length))) {
    throw new RaftError(
      'RAFT_CORRUPTION',
      `the snapshot ends ${length - pieces.heldBytes} bytes before its sessions do`,
    )
  }
  // There is no need to copy these bytes, because the decoder copies the session ids and results out of them.
  const bytes = pieces.peek(length)
  pieces.drop(length)
  return bytes
}

function sizeWithoutId({ answers }: SessionRecord): number {
  let sizeBytes = RECORD_BYTES
  for (const { data } of answers) sizeBytes += ANSWER_BYTES + data.length
  return sizeBytes
}

function writeRecord(writer: ByteWriter, record: SessionRecord): void {
  const id = encodeSessionId(record.id)
  writer.uint32(sizeWithoutId(record) + id.length)
  writer.uint8(id.length)
  writer.raw(id)
  writer.integer(record.openedAt)
  writer.float64(record.ttlMs)
  writer.float64(record.activeAt)
  writer.integer(record.acknowledged)
  writer.integer(record.lastSequence)
  writer.uint32(record.answers.length)
  for (const { sequence, index, term, type, data } of record.answers) {
    writer.integer(sequence)
    writer.integer(index)
    writer.integer(term)
    writer.uint8(ANSWER_TYPES.indexOf(type))
    writer.uint32(data.length)
    writer.raw(data)
  }
}

function decodeRecord(bytes: Uint8Array): SessionRecord {
  const reader = new ByteReader(bytes, 'A session of a snapshot')
  const id = decoder.decode(reader.view(reader.uint8('length of the id'), 'id'))
  const openedAt = reader.integer('openedAt')
  const ttlMs = reader.float64('ttlMs')
  const activeAt = reader.float64('activeAt')
  const acknowledged = reader.integer('acknowledged')
  const lastSequence = reader.integer('lastSequence')
  const count = reader.uint32('count of answers')
  reader.need(count * ANSWER_BYTES, 'answers')
  const answers = Array.from({ length: count }, () => decodeAnswer(reader))
  reader.end()
  return { id, openedAt, ttlMs, activeAt, acknowledged, lastSequence, answers, answersBytes: answersBytes(answers) }
}

function decodeAnswer(reader: ByteReader): SessionAnswer {
  const sequence = reader.integer('sequence')
  const index = reader.integer('index')
  const term = reader.integer('term')
  const number = reader.uint8('type')
  const type = ANSWER_TYPES[number] ?? reader.fail(`an answer has the type ${number}`)
  return { sequence, index, term, type, data: reader.copy(reader.uint32('length'), 'data') }
}
