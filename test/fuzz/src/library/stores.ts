// Fuzz targets for the log stores' on-disk formats: append-only log segments and LevelDB metadata records.
import { entryOverheadBytes } from '../../../../dist/codec/entries-field.js'
import { crc32 } from '../../../../dist/codec/crc32.js'
import { encodeConfiguration, type HardState, type LogEntry } from '../../../../dist/core/index.js'
import { RaftError } from '../../../../dist/base/errors.js'
import type { StoreIdentity } from '../../../../dist/interfaces/log-store.js'
import { keyOf, META, TABLE } from '../../../../dist/stores/level/keys.js'
import {
  decodeBounds,
  decodeHardState,
  decodeIdentity,
  encodeBounds,
  encodeHardState,
  encodeIdentity,
} from '../../../../dist/stores/level/records.js'
import { BATCH_HEADER_BYTES } from '../../../../dist/stores/wal/batch.js'
import { WalLogStore } from '../../../../dist/stores/wal/index.js'
import { SEGMENT_HEADER_BYTES } from '../../../../dist/stores/wal/segment-header.js'
import { isErrorWithCode } from '../harness/refusals.js'
import { expectRoundTrip, expect, type FuzzTarget } from '../harness/target.js'
import { MemoryFiles } from './memory-files.js'
import { samples } from './message-samples.js'

const IDENTITY: StoreIdentity = {
  clusterId: 'orders',
  nonce: '0a1b',
  storeId: '018f00aa',
  bootCount: 3,
  leasePromiseMs: 12.5,
  nodeId: 'node-1',
  bootstrapDigest: 'cbf29ce484222325',
}
const HARD_STATE: HardState = { currentTerm: 7, votedFor: 'node-2' }

type Decode<T> = (key: Uint8Array, record: Uint8Array, damage: (reason: string) => Error) => T

/** Returns a fuzz target for a metadata record, stored under its real database key. */
function record<T>(
  name: string,
  number: number,
  format: { readonly encode: (key: Uint8Array, value: T) => Uint8Array; readonly decode: Decode<T> },
  values: readonly T[],
): FuzzTarget {
  const key = keyOf(TABLE.meta, number)
  const encode = (value: T): Uint8Array => format.encode(key, value)
  const decode = (bytes: Uint8Array): T =>
    format.decode(key, bytes, (reason) => new RaftError('RAFT_CORRUPTION', reason))
  return {
    name,
    samples: () => values.map(encode),
    seal: (input) => sealRecord(input, key),
    feed: (input) => expectRoundTrip(decode(input), encode, decode),
    isRefusal: isErrorWithCode('RAFT_CORRUPTION'),
  }
}

/** Recomputes the record's last four bytes, a CRC over its key and content. */
function sealRecord(input: Uint8Array, key: Uint8Array): void {
  if (input.length < 4) return
  const crc = crc32(input.subarray(0, -4), crc32(key))
  new DataView(input.buffer, input.byteOffset).setUint32(input.length - 4, crc)
}

const storeIdentity = record('store-identity', META.identity, { encode: encodeIdentity, decode: decodeIdentity }, [
  IDENTITY,
  null,
])
const hardState = record('hard-state', META.hardState, { encode: encodeHardState, decode: decodeHardState }, [
  HARD_STATE,
  { currentTerm: 0, votedFor: null },
])
const bounds = record('log-bounds', META.bounds, { encode: encodeBounds, decode: decodeBounds }, [
  { baseIndex: 4, baseTerm: 2, lastIndex: 2 ** 40 },
])

const SEGMENT_BYTES = 4096

/** Returns the segments of a log that was written, compacted and appended to again, with trailing zeros trimmed. */
async function writtenSegments(): Promise<readonly Uint8Array[]> {
  const files = new MemoryFiles()
  const store = storeOf(files)
  await store.open()
  const configuration = encodeConfiguration(samples.installSnapshot.meta.configuration)
  await store.write({ identity: IDENTITY, hardState: HARD_STATE, entries: [entry(1, 'configuration', configuration)] })
  await store.write({ entries: [entry(2, 'command'), entry(3, 'noop'), entry(4, 'session')] })
  await store.compact(2)
  await store.write({ resetTo: { index: 20, term: 3 } })
  await store.write({ hardState: { currentTerm: 8, votedFor: null }, entries: [entry(21, 'command')] })
  await store.close()
  const segments = [...files.contents].filter(([name]) => name.endsWith('.wal'))
  return segments.map(([, bytes]) => bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 5))
}

function entry(index: number, type: LogEntry['type'], data: Uint8Array = new Uint8Array(5)): LogEntry {
  return { index, term: 3, type, timestamp: 1_700_000_000_000, data }
}

function storeOf(files: MemoryFiles): WalLogStore {
  return new WalLogStore({ directory: 'fuzz', segmentBytes: SEGMENT_BYTES, files })
}

const walFiles: FuzzTarget = {
  name: 'wal-files',
  samples: writtenSegments,
  seal: sealSegment,
  async feed(input) {
    // A segment always has space left for the batch that seals it.
    const content = Buffer.concat([input, new Uint8Array(SEGMENT_BYTES)])
    const store = storeOf(new MemoryFiles([['0000000001.wal', content]]))
    const { firstIndex, lastIndex } = await store.open()
    // Corrupt entries are only detected when they are read.
    const entries = await store.read(firstIndex, lastIndex, Number.MAX_SAFE_INTEGER).finally(() => store.close())
    expect(entries.length === lastIndex - firstIndex + 1, 'a log that opened lacks entries')
  },
  isRefusal: isErrorWithCode('RAFT_CORRUPTION', 'RAFT_VERSION'),
}

/**
 * Recomputes the checksums of the segment header, then of each batch and its metadata, for as long as the length fields
 * are valid.
 */
function sealSegment(input: Uint8Array): void {
  if (input.length < SEGMENT_HEADER_BYTES) return
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength)
  const mark = crc32(input.subarray(0, SEGMENT_HEADER_BYTES - 4))
  view.setUint32(SEGMENT_HEADER_BYTES - 4, mark)
  for (let at = SEGMENT_HEADER_BYTES; at + BATCH_HEADER_BYTES + entryOverheadBytes <= input.length;) {
    const end = at + BATCH_HEADER_BYTES + view.getUint32(at + 4)
    if (end > input.length) return
    view.setUint32(at, mark)
    const noteAt = at + BATCH_HEADER_BYTES
    sealRecord(input.subarray(noteAt, Math.min(end, noteAt + view.getUint32(at + 16))), new Uint8Array(0))
    view.setUint32(at + 20, crc32(input.subarray(noteAt, end), crc32(input.subarray(at, at + 20), mark)))
    at = end
  }
}

export const STORE_TARGETS: readonly FuzzTarget[] = [storeIdentity, hardState, bounds, walFiles]
