// Fuzz targets for log entries, their payloads and their stored results.
import { jsonCodec } from '../../../../dist/codec/json.js'
import { decodeEntry, ENTRY_HEADER_BYTES, encodeEntry } from '../../../../dist/codec/entry-codec.js'
import { crc32 } from '../../../../dist/codec/crc32.js'
import { msgpackCodec } from '../../../../dist/codec/msgpack.js'
import type { Codec } from '../../../../dist/interfaces/codec.js'
import {
  type Configuration,
  configurationProblem,
  decodeConfiguration,
  encodeConfiguration,
  type LogEntry,
} from '../../../../dist/core/index.js'
import { RaftError } from '../../../../dist/base/errors.js'
import { decodeSessionEntry, encodeSessionEntry } from '../../../../dist/node/replicated/session-entry.js'
import { isErrorWithCode } from '../harness/refusals.js'
import { expectRoundTrip, type FuzzTarget } from '../harness/target.js'
import { samples } from './message-samples.js'

const CONFIGURATION = samples.installSnapshot.meta.configuration

const configurations: FuzzTarget = {
  name: 'configurations',
  samples: () => [CONFIGURATION, { ...CONFIGURATION, stateVersion: 7 }].map(encodeConfiguration),
  feed(input) {
    const configuration = decodeConfiguration(input)
    if (configuration === null) return 'refused'
    configurationProblem(configuration)
    return expectRoundTrip<Configuration | null>(
      configuration,
      () => encodeConfiguration(configuration),
      decodeConfiguration,
    )
  },
  isRefusal: () => false,
}

const ENTRY: LogEntry = { index: 9, term: 3, type: 'command', timestamp: 1_700_000_000_000, data: new Uint8Array(20) }
const ENTRY_CRC_OFFSET = 32

const logEntries: FuzzTarget = {
  name: 'log-entries',
  samples: () => [encodeEntry(ENTRY), encodeEntry({ ...ENTRY, type: 'configuration', data: new Uint8Array(0) })],
  seal(input) {
    if (input.length < ENTRY_HEADER_BYTES) return
    const crc = crc32(input.subarray(ENTRY_HEADER_BYTES), crc32(input.subarray(0, ENTRY_CRC_OFFSET)))
    new DataView(input.buffer, input.byteOffset).setUint32(ENTRY_CRC_OFFSET, crc)
  },
  feed: (input) => expectRoundTrip(storedEntry(input), encodeEntry, storedEntry),
  isRefusal: isErrorWithCode('RAFT_CORRUPTION'),
}

function storedEntry(record: Uint8Array): LogEntry {
  return decodeEntry(record, ENTRY.index, (reason) => new RaftError('RAFT_CORRUPTION', reason))
}

const COMMAND = { id: 'http:7f3a', openedAt: 12, sequence: 4, acknowledged: 3, command: Uint8Array.of(1, 2, 3) }

const sessionEntries: FuzzTarget = {
  name: 'session-entries',
  samples: () =>
    [
      { ...COMMAND, type: 'command' } as const,
      { ...COMMAND, type: 'command', batch: [COMMAND.command, new Uint8Array(0), new Uint8Array(300)] } as const,
      { type: 'open', id: 'sitzung-ß', openedAt: 0, ttlMs: 60_000 } as const,
      { type: 'close', id: 'a', openedAt: 2 ** 40 } as const,
    ].map(encodeSessionEntry),
  feed(input) {
    const entry = decodeSessionEntry(input)
    // Every release must accept the same log entries, including those no encoder produces, so these skip the round
    // trip.
    if (Buffer.byteLength(entry.id) === 0 || Buffer.byteLength(entry.id) > 128 || entry.id.startsWith('\ufeff')) return
    expectRoundTrip(entry, encodeSessionEntry, decodeSessionEntry)
  },
  isRefusal: isErrorWithCode('RAFT_CORRUPTION', 'RAFT_VERSION'),
}

const VALUES = [{ id: 7, name: 'sofa', tags: ['red', null, true], at: 1.5 }, [[[1]], 'ß', -1, 2 ** 40], 'text']
const MARKED = `\ufeff\ufeff${'x'.repeat(64)}`

function results(name: string, codec: Codec<unknown>, values: readonly unknown[]): FuzzTarget {
  return {
    name,
    samples: () => [...values, { [MARKED]: [MARKED, -0] }].map((value) => codec.encode(value)),
    feed(input) {
      const value = codec.decode(input)
      // Damaged input can decode to something that no encoder accepts, such as a Date.
      if (isAccepted(codec, value)) expectRoundTrip(value, codec.encode, codec.decode)
    },
    isRefusal: isErrorWithCode('RAFT_CORRUPTION'),
  }
}

function isAccepted(codec: Codec<unknown>, value: unknown): boolean {
  try {
    codec.encode(value)
  } catch (error) {
    if (isErrorWithCode('RAFT_INVALID_OPTION')(error)) return false
    throw error
  }
  return !hasUndefinedField(value)
}

/** Returns whether a value contains an `undefined` field, which the codecs omit. */
function hasUndefinedField(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value === undefined
  return Object.values(value).some(hasUndefinedField)
}

export const LOG_TARGETS: readonly FuzzTarget[] = [
  configurations,
  logEntries,
  sessionEntries,
  results('msgpack-values', msgpackCodec, [...VALUES, { bytes: Uint8Array.of(1, 2, 3), none: Number.NaN }]),
  results('json-values', jsonCodec, VALUES),
]
