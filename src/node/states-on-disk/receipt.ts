// The format of a receipt: the library's record of one commit of a state on disk. It says which entries the commit
// covers and which log they came from. It also holds the results of the session commands among those entries, because
// the commands aren't applied again after a restart, so their results can't be recomputed. The reads of other parts are
// stored as a result of index 0, which no entry has.
//
// Receipts are kept from the snapshot on, not from the start of the log, because a start reads them all and the log may
// be kept forever. The exception is a new log that is still complete, because it can replace a damaged snapshot.
import { ByteReader, ByteWriter } from '../../codec/binary.js'
import { portableCrc32 } from '../../codec/portable-crc32.js'
import type { LogIndex, Term } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'

const FORMAT = 1
/**
 * Fixed bytes of a receipt: format (1), three numbers (24), lengths of the store id and the name (8), result count (4),
 * checksum (4).
 */
const FIXED_BYTES = 41
/** Bytes that precede each result in a receipt: index (8), type (1), length (4). */
const RESULT_BYTES = 13
const CHECKSUM_BYTES = 4
const READS_INDEX = 0
const TYPES = ['none', 'value', 'unencodable'] as const

/** The encoded result of a session's command. */
export interface KeptResult {
  readonly index: LogIndex
  readonly type: (typeof TYPES)[number]
  readonly data: Uint8Array
}

export interface Receipt {
  /** Index of the previous commit, or of the snapshot that was restored since; 0 if there is neither. */
  readonly after: LogIndex
  /** Index of the last entry that the commit includes. */
  readonly index: LogIndex
  readonly term: Term
  readonly storeId: string
  /** The state's name. It reveals two states whose folders were swapped, because all other fields may be equal. */
  readonly name: string
  readonly results: readonly KeptResult[]
  /** What other parts have read from the state, as `SiblingReads` encodes it; absent if a replay needs none. */
  readonly reads?: Uint8Array | undefined
}

export function encodeReceipt({ after, index, term, storeId, name, reads, ...receipt }: Receipt): Uint8Array {
  const results: readonly KeptResult[] =
    reads === undefined ? receipt.results : [...receipt.results, { index: READS_INDEX, type: 'value', data: reads }]
  const texts = [storeId, name].map((text) => new TextEncoder().encode(text))
  const headerBytes = texts.reduce((sum, { length }) => sum + length, FIXED_BYTES)
  const sizeBytes = results.reduce((sum, { data }) => sum + RESULT_BYTES + data.length, headerBytes)
  const writer = new ByteWriter(new Uint8Array(sizeBytes), 0)
  writer.uint8(FORMAT)
  for (const number of [after, index, term]) writer.integer(number)
  for (const text of texts) {
    writer.uint32(text.length)
    writer.raw(text)
  }
  writer.uint32(results.length)
  for (const result of results) {
    writer.integer(result.index)
    writer.uint8(TYPES.indexOf(result.type))
    writer.uint32(result.data.length)
    writer.raw(result.data)
  }
  writer.uint32(portableCrc32(writer.bytes.subarray(0, -CHECKSUM_BYTES)))
  return writer.bytes
}

/** Verifies and decodes a receipt. @throws RaftError RAFT_CORRUPTION, RAFT_VERSION */
export function decodeReceipt(bytes: Uint8Array): Receipt {
  const body = bytes.subarray(0, -CHECKSUM_BYTES)
  const reader = new ByteReader(body, 'A receipt')
  const checksum = new ByteReader(bytes.subarray(-CHECKSUM_BYTES), 'A receipt').uint32('checksum')
  if (checksum !== portableCrc32(body)) reader.fail('it fails its checksum')
  const format = reader.uint8('format')
  if (format !== FORMAT) {
    throw new RaftError(
      'RAFT_VERSION',
      `a receipt has format ${format}, not ${FORMAT}: start the release that wrote it`,
    )
  }
  const after = reader.integer('after')
  const index = reader.integer('index')
  const term = reader.integer('term')
  const storeId = new TextDecoder().decode(reader.copy(reader.uint32('length of the store id'), 'store id'))
  const name = new TextDecoder().decode(reader.copy(reader.uint32('length of the name'), 'name'))
  const count = reader.uint32('count')
  reader.need(count * RESULT_BYTES, 'results')
  const results = Array.from({ length: count }, () => ({
    index: reader.integer('index'),
    type: TYPES[reader.uint8('type')] ?? reader.fail('the type of a result is unknown'),
    data: reader.copy(reader.uint32('length'), 'data'),
  }))
  reader.end()
  const reads = results.at(-1)?.index === READS_INDEX ? { reads: results.pop()?.data } : {}
  return { after, index, term, storeId, name, results, ...reads }
}
