// Encodes and decodes plain records as a byte stream, the snapshot format of ClusterState. Each record is a length
// prefix followed by MessagePack.
import { msgpackCodec } from '../../codec/msgpack.js'
import { RaftError } from '../../base/errors.js'
import { LENGTH_BYTES, RecordWriter } from './record-writer.js'
import { joined } from '../../base/values.js'

/** Target size of a snapshot chunk, in bytes. Records aren't split, so a chunk may be larger. */
const CHUNK_BYTES = 64 * 1024
/** Extra capacity of a snapshot chunk, so that the record that crosses the target size rarely forces a reallocation. */
const SPARE_BYTES = 2 * 1024

/** Encodes the records as they are pulled. */
export async function* encodeRecords(records: Iterable<unknown>): AsyncGenerator<Uint8Array> {
  const writer = new RecordWriter(CHUNK_BYTES + SPARE_BYTES)
  for (const record of records) {
    writer.write(record)
    if (writer.length >= CHUNK_BYTES) yield writer.take()
  }
  if (writer.length > 0) yield writer.take()
}

/**
 * Decodes the records. The chunk boundaries may differ from those that were written.
 * @throws RaftError RAFT_CORRUPTION if the stream ends in the middle of a record
 */
export async function* decodeRecords(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<unknown> {
  let pieces: Uint8Array[] = []
  let bytes = 0
  /** Bytes needed to complete the next record. Waiting for them avoids copying a long record once per chunk. */
  let neededBytes = LENGTH_BYTES
  for await (const chunk of chunks) {
    pieces.push(chunk)
    bytes += chunk.length
    if (bytes < neededBytes) continue
    const whole = pieces.length === 1 ? (pieces[0] as Uint8Array) : joined(pieces)
    const view = new DataView(whole.buffer, whole.byteOffset, whole.length)
    let at = 0
    for (;;) {
      neededBytes = LENGTH_BYTES + (at + LENGTH_BYTES <= bytes ? view.getUint32(at) : 0)
      if (at + neededBytes > bytes) break
      yield msgpackCodec.decode(whole.subarray(at + LENGTH_BYTES, at + neededBytes))
      at += neededBytes
    }
    pieces = at < bytes ? [whole.subarray(at)] : []
    bytes -= at
  }
  if (bytes > 0) throw new RaftError('RAFT_CORRUPTION', 'a snapshot of the cluster state ends within a record')
}
