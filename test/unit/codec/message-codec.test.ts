import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { entryOverheadBytes, MAX_ENTRIES_PER_MESSAGE } from '../../../src/codec/entries-field.js'
import { commandOverheadBytes, MAX_COMMANDS_PER_MESSAGE } from '../../../src/codec/field.js'
import {
  decodeMessage,
  encodedSize,
  encodeMessage,
  encodeMessageWithPrefix,
  messageLane,
  messageOverheadBytes,
} from '../../../src/codec/message-codec.js'
import { MAX_MEMBERS } from '../../../src/core/configuration.js'
import type { AppendEntries, Heartbeat, InstallSnapshot, Message, ProposeRequest } from '../../../src/core/index.js'
import { isRaftError } from '../../../src/base/errors.js'
import { samples } from '../../fuzz/src/library/message-samples.js'
import { arbMessage } from './message-samples.js'

const all = Object.values(samples) as Message[]
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

/** The wire bytes of version 1 of the format. Changing them changes the protocol. */
const GOLDEN: { readonly [T in Message['type']]: string } = {
  preVote: '010100000000000000000000000000070000000000000003000000000000000c0000000000000006',
  preVoteResponse: '01020000000000000000000000000007000000000000000301',
  requestVote: '01030000000000000000000000000007000000000000000c000000000000000601',
  requestVoteResponse: '0104000000000000000000000000000700',
  appendEntries:
    '01050000000000000000000000000007000000000000000200000000000000090000000000000005000000000000000800000002000000000000000a00000000000000064278bcfe568000000100000000000000000000000000000b00000000000000074278bcfe568008000000000000000003010203',
  appendEntriesResponse:
    '01060000000000000000000000000007000000000000000201000000000000000900000000000000080000000000000004',
  heartbeat:
    '010700000000000000000000000000070000000000000002000000000000000900000000000000050000000000000008000000000000002940934a0000000000bff000000000000000000000000000033fd0000000000000407f480000000000',
  heartbeatResponse:
    '0108000000000000000000000000000700000000000000020000000000000029ffffffffffffffff4058f00000000000000000000000000340934a0000000000407f480000000000',
  proposeRequest: '0109000000000000000000000000000700000000000000030000000000000011000000000200000002090800000000',
  proposeResponse: '010a00000000000000000000000000070000000000000003000000000000001102000000000000000a0000000000000006',
  replicasRequest: '01120000000000000000000000000007000000000000000300000000000000110000000000000009',
  replicasResponse: '01130000000000000000000000000007000000000000000300000000000000110000000000000002',
  digestRequest: '0116000000000000000000000000000700000000000000090000000000000003',
  digestResponse: '011700000000000000000000000000070000000000000009000200640031',
  digestProgress: '0120000000000000000000000000000700000000000000090000000000000003',
  digestCheckRequest: '011e00000000000000000000000000070000000000000009',
  digestVerdict: '011f0000000000000000000000000007000000000000000900000000000000020100010000000500000006',
  traceContext:
    '01180000000000000000000000000007000000000000000300000000000000110000000000000001000900300030002d0031002d0032002d00300031',
  spaceReport: '011c000000000000000000000000000701000000000000001388',
  supportReport: '011d000000000000000000000000000700000000000000020001006100030061002c0062',
  unansweredForward: '011900000000000000000000000000070000000000001388',
  channelBatch:
    '011a0000000000000000000000000000000000000000000300000000000000020000000000000384010004006e00650077007300000000000000040000000000000006000000020000000209080000000107',
  channelReceipt:
    '011b00000000000000000000000000000000000000000003000000000000000200000000000003840004006e0065007700730000000000000007',
  stateVersionRequest: '011400000000000000000000000000070000000000000002',
  stateVersionResponse: '01150000000000000000000000000007000000000000000200000000000000030000000000000002',
  readIndexRequest: '010b00000000000000000000000000070000000000000003000000000000001101',
  readIndexResponse: '010c000000000000000000000000000700000000000000030000000000000011ffffffffffffffff',
  timeoutNow: '010d0000000000000000000000000007',
  installSnapshot:
    '010e000000000000000000000000000700000000000000020000000000000005000000000000000c00000000000000064278bcfe5680000000000000000000030000005101000201040001006100030068003a003100020004007200610063006b0002007200310004007a006f006e00650001007a00000001006200030068003a0032000101040001006300030068003a00330000d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1000000000000001400000000000000100000000301020355bc801d',
  installSnapshotResponse:
    '010f000000000000000000000000000700000000000000020000000000000005010000000000000000000000000000000c',
  membershipRequest:
    '0110000000000000000000000000000700000000000000030000000000000011010000002301000100040001006400030064003a003100010004007a006f006e006500010062000001',
  membershipResponse:
    '01110000000000000000000000000007000000000000000300000000000000110100000000000000000000000900000000000000000000002d01000101030001006400030064003a0031000100730000000100000005000101000001006100030061003a0031',
}

/** Decodes a message. Returns null on RAFT_CORRUPTION, and rethrows any other error. */
function decodeOrCorrupt(bytes: Uint8Array): Message | null {
  try {
    return decodeMessage(bytes)
  } catch (error) {
    if (!isRaftError(error, 'RAFT_CORRUPTION')) throw error
    return null
  }
}

describe('message codec', () => {
  it.each(all)('a $type message encodes to its golden bytes and decodes back', (message) => {
    expect(hex(encodeMessage(message))).toBe(GOLDEN[message.type])
    expect(decodeMessage(Buffer.from(GOLDEN[message.type], 'hex'))).toEqual(message)
  })

  // Parity: H EncodeDecode
  it('every message round-trips, and its length equals encodedSize', async () => {
    await fc.assert(
      fc.property(arbMessage, (message) => {
        const encoded = encodeMessage(message)
        expect(decodeMessage(encoded)).toEqual(message)
        expect(encodedSize(message)).toBe(encoded.byteLength)
      }),
      { numRuns: 500 },
    )
  })

  it('encodeMessageWithPrefix reserves a prefix for the transport header', () => {
    for (const message of all) {
      const framed = encodeMessageWithPrefix(message, 12)
      expect(hex(framed)).toBe(`${'00'.repeat(12)}${GOLDEN[message.type]}`)
    }
  })

  it.each([2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 53 - 1])(
    'indexes and terms of %d round-trip exactly (H102)',
    (value) => {
      const message: Heartbeat = {
        ...samples.heartbeat,
        term: value,
        prevLogIndex: value,
        prevLogTerm: value,
        round: value,
      }
      expect(decodeMessage(encodeMessage(message))).toEqual(message)
    },
  )

  it('an entry at index 2^53 - 1 round-trips, and encodeMessage rejects a higher index (H102)', () => {
    const last = 2 ** 53 - 1
    const entry = { index: last, term: 6, type: 'noop', timestamp: 0, data: new Uint8Array(0) } as const
    const message: AppendEntries = { ...samples.appendEntries, prevLogIndex: last - 1, entries: [entry] }
    expect(decodeMessage(encodeMessage(message))).toEqual(message)
    expect(() => encodeMessage({ ...message, prevLogIndex: last, entries: [{ ...entry, index: last + 1 }] })).toThrow(
      /2\^53/,
    )
  })

  it('decodeMessage rejects a number above 2^53 - 1 (H102)', () => {
    const encoded = encodeMessage(samples.requestVote)
    encoded.set([0, 0x20, 0, 0, 0, 0, 0, 0], 8)
    expect(() => decodeMessage(encoded)).toThrow(/term is 9007199254740992, not below 2\^53/)
  })

  it('decodeMessage rejects every truncated message', { tags: 'slow' }, () => {
    for (const message of all) {
      const encoded = encodeMessage(message)
      for (let length = 0; length < encoded.byteLength; length += 1) {
        expect(decodeOrCorrupt(encoded.subarray(0, length))).toBeNull()
      }
    }
  })

  it('decodeMessage rejects trailing bytes after the last field', () => {
    for (const message of all) {
      const encoded = encodeMessage(message)
      const longer = new Uint8Array(encoded.byteLength + 1)
      longer.set(encoded)
      expect(() => decodeMessage(longer)).toThrow(/1 bytes follow its last field/)
    }
  })

  it('a message with any bit flipped is rejected as corrupt or decodes to another valid message', {
    tags: 'slow',
  }, () => {
    for (const message of all) {
      const encoded = encodeMessage(message)
      for (let bit = 0; bit < encoded.byteLength * 8; bit += 1) {
        const flipped = encoded.slice()
        flipped[bit >> 3]! ^= 1 << (bit & 7)
        const decoded = decodeOrCorrupt(flipped)
        if (decoded !== null) expect(hex(encodeMessage(decoded))).toBe(hex(flipped))
      }
    }
  })

  it('arbitrary bytes are rejected as corrupt or decode to a valid message', async () => {
    const header = fc.integer({ min: 1, max: 17 }).map((type) => [1, type, 0, 0, 0, 0, 0, 0])
    await fc.assert(
      fc.property(header, fc.uint8Array({ maxLength: 200 }), (head, tail) => {
        const bytes = Uint8Array.from([...head, ...tail])
        const decoded = decodeOrCorrupt(bytes)
        if (decoded !== null) expect(hex(encodeMessage(decoded))).toBe(hex(bytes))
      }),
      { numRuns: 2000 },
    )
  })

  it('decodeMessage copies payloads, so overwriting the input afterwards has no effect (H96)', async () => {
    await fc.assert(
      fc.property(arbMessage, (message) => {
        const encoded = encodeMessage(message)
        const decoded = decodeMessage(encoded)
        encoded.fill(0xee)
        expect(decoded).toEqual(message)
      }),
    )
  })

  it('encodeMessage copies payloads, so overwriting the message afterwards has no effect (H96)', () => {
    const command = Uint8Array.from([1, 2, 3])
    const message: ProposeRequest = { ...samples.proposeRequest, commands: [command] }
    const encoded = encodeMessage(message)
    command.fill(0xee)
    expect(decodeMessage(encoded)).toEqual({ ...message, commands: [Uint8Array.from([1, 2, 3])] })
  })

  it('a decoded payload retains no more memory than the size of its message (H96)', () => {
    const slab = new Uint8Array(1_000_000)
    const encoded = encodeMessage(samples.appendEntries)
    slab.set(encoded, 500)
    const decoded = decodeMessage(slab.subarray(500, 500 + encoded.byteLength)) as AppendEntries
    for (const { data } of decoded.entries) {
      expect(data.buffer).not.toBe(slab.buffer)
      expect(data.buffer.byteLength).toBeLessThan(encoded.byteLength)
    }
  })

  it('decodeMessage reads from a view into a larger buffer', () => {
    const encoded = encodeMessage(samples.appendEntries)
    const slab = new Uint8Array(encoded.byteLength + 20).fill(0xaa)
    slab.set(encoded, 13)
    expect(decodeMessage(slab.subarray(13, 13 + encoded.byteLength))).toEqual(samples.appendEntries)
  })
})

describe('message codec, hostile input', () => {
  const countOffset = 8 + 5 * 8
  const entryOffset = countOffset + 4

  function tampered(change: (bytes: Uint8Array, view: DataView) => void): () => Message {
    const bytes = encodeMessage(samples.appendEntries)
    change(bytes, new DataView(bytes.buffer))
    return () => decodeMessage(bytes)
  }

  it('decodeMessage rejects an entry count that exceeds the input, before allocating (H91)', () => {
    expect(tampered((_, view) => view.setUint32(countOffset, 60_000))).toThrow(/entries needs 1920000 bytes/)
    expect(tampered((_, view) => view.setUint32(countOffset, 0xffff_ffff))).toThrow(/entries has 4294967295 items/)
  })

  it('decodeMessage rejects a payload length that exceeds the remaining input, before allocating (H91)', () => {
    expect(tampered((_, view) => view.setUint32(entryOffset + 28, 0xffff_fff0))).toThrow(
      /the payload of an entry needs 4294967280 bytes/,
    )
  })

  it('decodeMessage rejects entries whose indexes do not follow prevLogIndex', () => {
    expect(tampered((_, view) => view.setUint32(entryOffset + 4, 11))).toThrow(/expected entry 10, found entry 11/)
  })

  it("decodeMessage rejects entry terms that decrease or exceed the message's term", () => {
    expect(tampered((_, view) => view.setUint32(entryOffset + 12, 4))).toThrow(/term 4 after an entry of term 5/)
    expect(tampered((_, view) => view.setUint32(entryOffset + 12, 8))).toThrow(/has term 8 in a message of term 7/)
  })

  it.each([
    ['version', 0, 2, /its version is 2/],
    ['type', 1, 99, /its type 99 is unknown/],
    ['type 0', 1, 0, /its type 0 is unknown/],
    ['flags', 2, 2, /its flags are 2/],
    ['reserved byte', 3, 1, /reserved byte is not zero/],
    ['group', 7, 1, /its group id is 1/],
  ])('decodeMessage rejects a header with an invalid %s', (_, offset, value, reason) => {
    expect(tampered((bytes) => void (bytes[offset] = value))).toThrow(reason)
  })

  it.each([Number.NaN, Number.POSITIVE_INFINITY, -1, -0])('decodeMessage rejects an entry timestamp of %d', (value) => {
    expect(tampered((_, view) => view.setFloat64(entryOffset + 16, value))).toThrow(/timestamp of an entry is/)
  })

  it.each([
    ['a non-integer term', { ...samples.requestVote, term: 1.5 }],
    ['a negative index', { ...samples.requestVote, lastLogIndex: -1 }],
    ['an unknown type', { ...samples.requestVote, type: 'requestVotes' }],
    ['a type named after an Object.prototype key', { ...samples.requestVote, type: 'constructor' }],
    ['an infinite age', { ...samples.heartbeat, quorumAgeMs: Number.POSITIVE_INFINITY }],
    ['an unknown outcome', { ...samples.appendEntriesResponse, outcome: 'maybe' }],
    ['entries that do not follow prevLogIndex', { ...samples.appendEntries, prevLogIndex: 3 }],
  ])('encodeMessage rejects %s', (_, message) => {
    expect(() => encodeMessage(message as unknown as Message)).toThrow(
      expect.objectContaining({ code: 'RAFT_INVARIANT' }),
    )
  })
})

describe('message codec, snapshots', () => {
  const { installSnapshot } = samples
  const { meta } = installSnapshot
  const [voter] = meta.configuration.members

  // Parity: W load refused if term 0
  it.each([
    ['a chunk beyond the end', { sizeBytes: 18 }, /ends at 19 of 18 bytes/],
    ['an offset beyond the end', { offset: 2 ** 50, chunk: new Uint8Array(0) }, /of 20 bytes/],
    [
      'a lastIncludedIndex of 0',
      { meta: { ...meta, lastIncludedIndex: 0, configurationIndex: 0 } },
      /covers no entries/,
    ],
    ['a lastIncludedTerm of 0', { meta: { ...meta, lastIncludedTerm: 0 } }, /covers no entries/],
    [
      'a term above that of the message',
      { meta: { ...meta, lastIncludedTerm: 8 } },
      /of term 8 in a message of term 7/,
    ],
    [
      'a configuration after its last entry',
      { meta: { ...meta, configurationIndex: 13 } },
      /index 13, after its last entry 12/,
    ],
    ['a digest of the wrong length', { digest: new Uint8Array(31) }, /31 bytes, not 32 bytes/],
    ['an invalid CRC', { chunkCrc: -1 }, /chunkCrc is -1/],
  ] as const)('encodeMessage rejects an InstallSnapshot with %s', (_, change, reason) => {
    expect(() => encodeMessage({ ...installSnapshot, ...change } as InstallSnapshot)).toThrow(reason)
  })

  it('decodeMessage rejects an InstallSnapshot whose configuration index is after its last entry', () => {
    const encoded = encodeMessage(installSnapshot)
    const view = new DataView(encoded.buffer)
    view.setUint32(8 + 3 * 8 + 4, 2)
    expect(() => decodeMessage(encoded)).toThrow(/configuration of its snapshot has index 3, after its last entry 2/)
    view.setUint32(8 + 3 * 8 + 4, 12)
    expect(decodeMessage(encoded)).toEqual(installSnapshot)
  })

  it('an InstallSnapshot with MAX_MEMBERS members round-trips, and a longer member list is rejected (H91)', () => {
    const members = Array.from({ length: MAX_MEMBERS }, (_, at) => ({ ...voter!, id: `n${at}` }))
    const most = { ...installSnapshot, meta: { ...meta, configuration: { members, votersOutgoing: members } } }
    const encoded = encodeMessage(most)
    expect(decodeMessage(encoded)).toEqual(most)
    new DataView(encoded.buffer).setUint16(8 + 7 * 8 + 5, 65)
    expect(() => decodeMessage(encoded)).toThrow(/configuration is not a valid member list/)
  })
})

describe('message codec, limits', () => {
  const none = new Uint8Array(0)

  it('a ProposeRequest can hold MAX_COMMANDS_PER_MESSAGE commands, but not one more', () => {
    const most: ProposeRequest = {
      ...samples.proposeRequest,
      commands: new Array<Uint8Array>(MAX_COMMANDS_PER_MESSAGE).fill(none),
    }
    const encoded = encodeMessage(most)
    expect((decodeMessage(encoded) as ProposeRequest).commands).toHaveLength(MAX_COMMANDS_PER_MESSAGE)
    expect(() => encodeMessage({ ...most, commands: [...most.commands, none] })).toThrow(/not at most 65536/)
    const longer = new Uint8Array(encoded.byteLength + commandOverheadBytes)
    longer.set(encoded)
    new DataView(longer.buffer).setUint32(33, MAX_COMMANDS_PER_MESSAGE + 1)
    expect(() => decodeMessage(longer)).toThrow(/commands has 65537 items/)
  })

  it('an AppendEntries can hold MAX_ENTRIES_PER_MESSAGE entries, but not one more', { tags: 'slow' }, () => {
    const entries = Array.from({ length: MAX_ENTRIES_PER_MESSAGE + 1 }, (_, place) => {
      return { index: place + 1, term: 1, type: 'noop', timestamp: 0, data: none } as const
    })
    const base: AppendEntries = { ...samples.appendEntries, prevLogIndex: 0, prevLogTerm: 0, entries: [] }
    const most = decodeMessage(encodeMessage({ ...base, entries: entries.slice(0, -1) })) as AppendEntries
    expect(most.entries).toHaveLength(MAX_ENTRIES_PER_MESSAGE)
    expect(() => encodeMessage({ ...base, entries })).toThrow(/not at most 65536/)
  })

  it('encoding overhead stays within messageOverheadBytes and entryOverheadBytes', () => {
    for (const message of all) {
      // A configuration has no fixed size, so the sender of a snapshot calls encodedSize.
      if (message.type === 'installSnapshot') continue
      const bare = {
        ...message,
        ...('entries' in message && { entries: [] }),
        ...('commands' in message && { commands: [] }),
        ...('items' in message && { items: [] }),
        ...('change' in message && { change: null }),
        ...('configuration' in message && { configuration: null }),
      }
      expect(encodedSize(bare)).toBeLessThanOrEqual(messageOverheadBytes)
    }
    const { entries } = samples.appendEntries
    expect(encodedSize(samples.appendEntries) - encodedSize({ ...samples.appendEntries, entries: [] })).toBe(
      entries.reduce((size, { data }) => size + data.byteLength + entryOverheadBytes, 0),
    )
  })
})

describe('channelBatch', () => {
  const batch = samples.channelBatch
  /** Encodes the batch with a different `first`, bypassing the encoder's validation. */
  function withFirst(first: number): Uint8Array {
    const bytes = encodeMessage(batch)
    const offset = encodedSize({ ...batch, items: [] }) - 4 - 8
    new DataView(bytes.buffer).setBigUint64(offset, BigInt(first))
    return bytes
  }

  it.each([batch.confirmed + 1, Number.MAX_SAFE_INTEGER - 1])(
    'decodeMessage accepts a batch of channel messages whose first sequence number is %d',
    (first) => {
      expect(decodeMessage(withFirst(first))).toEqual({ ...batch, first })
    },
  )

  it.each([
    [0, /not after the confirmed one/],
    [batch.confirmed, /not after the confirmed one/],
    [Number.MAX_SAFE_INTEGER, /exceed 2\^53/],
  ])(
    'decodeMessage rejects a batch of channel messages whose first sequence number, %d, is out of range (H102)',
    (first, why) => {
      expect(() => decodeMessage(withFirst(first))).toThrow(why)
    },
  )
})

describe('messageLane', () => {
  it('only message types that carry payloads are classified as bulk traffic, which is kept apart from election and read messages (H94)', () => {
    const bulk = all.filter((message) => messageLane(message) === 'bulk').map(({ type }) => type)
    expect(bulk).toEqual(['appendEntries', 'proposeRequest', 'channelBatch', 'installSnapshot'])
  })
})
