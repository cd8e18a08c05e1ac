import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  decodeAppendResponse,
  decodeAppend,
  encodeAppendResponse,
  encodeAppend,
} from '../../../src/codec/append-codec.js'
import { ByteWriter } from '../../../src/codec/binary.js'
import {
  decodeMessage,
  decodeReceived,
  encodedSize,
  encodeMessage,
  encodeMessageWithPrefix,
} from '../../../src/codec/message-codec.js'
import { layoutsByType } from '../../../src/codec/message-layout.js'
import type { AppendEntries, AppendEntriesResponse, Message } from '../../../src/core/index.js'
import { isRaftError } from '../../../src/base/errors.js'
import { commandsOnly, samples } from '../../fuzz/src/library/message-samples.js'

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')
const zeros = (size: number): Uint8Array<ArrayBuffer> => new Uint8Array(size)

/** Encodes a message with the generic layout table, which defines the bytes that every release understands. */
function byTable(message: Message): string {
  const layout = layoutsByType.get(message.type)!
  const writer = new ByteWriter(new Uint8Array(encodedSize(message)), 0)
  for (const byte of [1, layout.number, 0, 0, 0, 0, 0, 0]) writer.uint8(byte)
  for (const [name, field] of layout.fields) field.write(writer, (message as never)[name], name)
  return hex(writer.bytes)
}

const count = fc.oneof(fc.nat(), fc.constantFrom(0, 2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 53 - 1))
const timestamp = fc.double({ min: Number.MIN_VALUE, noNaN: true, noDefaultInfinity: true })
const type = fc.constantFrom('command' as const, 'noop' as const, 'session' as const)
const arbAppend: fc.Arbitrary<AppendEntries> = fc
  .record({
    prevLogIndex: fc.oneof(fc.nat(), fc.constantFrom(2 ** 32 - 2, 2 ** 53 - 20)),
    terms: fc.array(count, { minLength: 3, maxLength: 3 }),
    addedAt: count,
    leaderCommit: count,
    parts: fc.array(fc.record({ type, timestamp, data: fc.uint8Array({ maxLength: 40 }) }), { maxLength: 6 }),
  })
  .map(({ terms, parts, prevLogIndex, ...rest }) => {
    const [prevLogTerm, own, term] = terms.toSorted((one, other) => one - other) as [number, number, number]
    const entries = parts.map((part, place) => {
      return { index: prevLogIndex + 1 + place, term: own, ...part }
    })
    return { type: 'appendEntries', term, prevLogIndex, prevLogTerm, entries, ...rest }
  })
const arbAnswer: fc.Arbitrary<AppendEntriesResponse> = fc.record({
  type: fc.constant('appendEntriesResponse'),
  term: count,
  addedAt: count,
  outcome: fc.constantFrom('success', 'mismatch', 'busy'),
  index: count,
  hintIndex: count,
  hintTerm: count,
})

describe('append codec', () => {
  it('the fast-path AppendEntries encoder produces the same bytes as the generic encoder, and the bytes decode to the original message', async () => {
    await fc.assert(
      fc.property(arbAppend, (message) => {
        const bytes = encodeAppend(message, 0, zeros)!
        expect(hex(bytes)).toBe(byTable(message))
        expect(decodeAppend(bytes)).toEqual(message)
        expect(decodeReceived(Uint8Array.of(1, 2, 3, ...bytes).subarray(3))).toEqual(message)
      }),
      { numRuns: 500 },
    )
  })

  it('the fast-path encoder for AppendEntries responses produces the same bytes as the generic encoder, and the bytes decode to the original', async () => {
    await fc.assert(
      fc.property(arbAnswer, (message) => {
        const bytes = encodeAppendResponse(message, 0, zeros)!
        expect(hex(bytes)).toBe(byTable(message))
        expect(decodeAppendResponse(bytes)).toEqual(message)
      }),
    )
  })

  it('encodeMessageWithPrefix overwrites every byte after the reserved prefix, even in a dirty buffer', () => {
    const used = (size: number): Uint8Array<ArrayBuffer> => new Uint8Array(size).fill(0xee)
    for (const message of [...Object.values(samples), commandsOnly] as Message[]) {
      expect(hex(encodeMessageWithPrefix(message, 12, used))).toBe(`${'ee'.repeat(12)}${hex(encodeMessage(message))}`)
    }
  })

  it('the fast-path AppendEntries encoders decline (return null for) invalid messages and messages that contain a configuration entry', () => {
    const [first, second] = commandsOnly.entries as [AppendEntries['entries'][0], AppendEntries['entries'][0]]
    const others: readonly AppendEntries[] = [
      { ...commandsOnly, entries: [first, { ...second, type: 'configuration' }] },
      { ...commandsOnly, term: 6 },
      { ...commandsOnly, term: 1.5 },
      { ...commandsOnly, addedAt: -1 },
      { ...commandsOnly, leaderCommit: 2 ** 53 },
      { ...commandsOnly, prevLogIndex: 8 },
      { ...commandsOnly, prevLogTerm: 7 },
      { ...commandsOnly, entries: [first, { ...second, index: 12 }] },
      { ...commandsOnly, entries: [first, { ...second, term: 6.5 }] },
      { ...commandsOnly, entries: [first, { ...second, timestamp: -0 }] },
      { ...commandsOnly, entries: [first, { ...second, timestamp: Number.NaN }] },
      { ...commandsOnly, entries: [first, { ...second, timestamp: Number.POSITIVE_INFINITY }] },
    ]
    for (const message of others) expect(encodeAppend(message, 0, zeros)).toBeNull()
    expect(encodeAppendResponse({ ...samples.appendEntriesResponse, hintTerm: -1 }, 0, zeros)).toBeNull()
  })

  it('a bit-flipped or truncated append message is rejected as corrupt, or decodes to a message with exactly those bytes', () => {
    for (const message of [commandsOnly, samples.appendEntriesResponse]) {
      const encoded = encodeMessage(message)
      const changed = Array.from({ length: encoded.length * 8 }, (_, bit) => {
        return encoded.map((byte, place) => (place === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte))
      })
      const cut = Array.from({ length: encoded.length }, (_, length) => encoded.slice(0, length))
      for (const bytes of [...changed, ...cut]) {
        try {
          expect(byTable(decodeMessage(bytes))).toBe(hex(bytes))
        } catch (error) {
          if (!isRaftError(error, 'RAFT_CORRUPTION')) throw error
        }
      }
    }
  })

  it('decoding a received message leaves entry payloads in the receive buffer, but copies them if that buffer is over twice the message size', () => {
    const encoded = encodeMessage(commandsOnly)
    const isInPlace = (bufferBytes: number): boolean => {
      const chunk = new Uint8Array(bufferBytes)
      chunk.set(encoded, 12)
      const decoded = decodeReceived(chunk.subarray(12, 12 + encoded.length)) as AppendEntries
      expect(decoded).toEqual(commandsOnly)
      return decoded.entries.every(({ data }) => data.buffer === chunk.buffer)
    }
    expect([2 * encoded.length, 2 * encoded.length + 1].map(isInPlace)).toEqual([true, false])
  })

  it('decodeReceived leaves a snapshot chunk in the receive buffer, while decodeMessage copies it', () => {
    const message = samples.installSnapshot
    const encoded = encodeMessage(message)
    const decoded = [decodeReceived(encoded), decodeMessage(encoded)] as (typeof message)[]
    expect(decoded).toEqual([message, message])
    expect(decoded.map(({ chunk }) => chunk.buffer === encoded.buffer)).toEqual([true, false])
  })

  it('decodeMessage copies entry payloads, and retains no more memory than the message size (H96)', () => {
    const slab = new Uint8Array(100_000)
    const encoded = encodeMessage(commandsOnly)
    slab.set(encoded, 500)
    const decoded = decodeMessage(slab.subarray(500, 500 + encoded.length)) as AppendEntries
    slab.fill(0xee)
    expect(decoded).toEqual(commandsOnly)
    for (const { data } of decoded.entries) expect(data.buffer.byteLength).toBeLessThan(encoded.length)
    const ofWholeBuffer = decodeMessage(encoded)
    encoded.fill(0xee)
    expect(ofWholeBuffer).toEqual(commandsOnly)
  })
})
