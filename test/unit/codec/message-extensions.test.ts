// Tests the optional message fields, and how snapshot metadata is trimmed to suit its receiver.
import { describe, expect, it } from 'vitest'
import { decodeMessage, encodedSize, encodeMessage } from '../../../src/codec/message-codec.js'
import type { AppendEntries, InstallSnapshot, Message } from '../../../src/core/messages.js'
import { MAX_TERM_HISTORY } from '../../../src/core/term-history.js'
import { snapshotHead } from '../../../src/node/snapshots/snapshot-head.js'
import { configurationOf } from '../../support/core-cluster.js'
import { append, entriesOf } from '../../support/solo-core.js'

const probe: AppendEntries = append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: entriesOf(2, 2) })

const forward: Message = {
  type: 'proposeRequest',
  term: 1,
  boot: 2,
  number: 3,
  entryType: 'command',
  commands: [Uint8Array.of(4)],
  timeoutMs: 0.5,
}

function snapshotWith(termCount: number): InstallSnapshot {
  const termHistory = Array.from({ length: termCount }, (_, at) => ({ first: at + 1, term: at + 1, timestamp: 0.5 }))
  const position = { lastIncludedIndex: 500, lastIncludedTerm: termCount, lastIncludedTimestamp: 1 }
  const meta = { ...position, configurationIndex: 1, configuration: configurationOf(['a']), termHistory }
  const content = { digest: new Uint8Array(32), sizeBytes: 9, offset: 0, chunk: new Uint8Array(0), chunkCrc: 0 }
  return { type: 'installSnapshot', term: 500, addedAt: 0, transfer: 1, meta, ...content }
}

describe('message extensions', () => {
  it.each([{ ...probe, prevTermTimestamp: 0 }, snapshotWith(1), snapshotWith(MAX_TERM_HISTORY), forward])(
    'an $type message with an optional extension field round-trips',
    (message) => {
      const bytes = encodeMessage(message)
      expect(decodeMessage(bytes)).toEqual(message)
      expect(bytes.length).toBe(encodedSize(message))
    },
  )

  it('a replicasRequest about one member round-trips', () => {
    const message = { type: 'replicasRequest', term: 1, boot: 2, number: 3, index: 4, member: 'spare é' } as const
    expect(decodeMessage(encodeMessage(message))).toEqual(message)
  })

  it("a message's extension field only sets a header flag and appends its own bytes", () => {
    const expected = [...encodeMessage(probe).with(2, 1), 0x3f, 0xf0, 0, 0, 0, 0, 0, 0]
    expect([...encodeMessage({ ...probe, prevTermTimestamp: 1 })]).toEqual(expected)
  })

  it('decodeMessage rejects the extension flag on a message type that has no extension', () => {
    expect(() => decodeMessage(encodeMessage({ type: 'timeoutNow', term: 1 }).with(2, 1))).toThrow(/its flags are 1/)
  })

  it("a snapshot message is rejected if its term history is too long or doesn't end at the snapshot's last entry", () => {
    expect(() => encodeMessage(snapshotWith(MAX_TERM_HISTORY + 1))).toThrow(/at most 128/)
    const bytes = encodeMessage(snapshotWith(2))
    expect(() => decodeMessage(bytes.with(-49, 200))).toThrow(/has 200 items/)
    expect(() => decodeMessage(bytes.with(-9, 3))).toThrow(/does not lead up to its last entry/)
    expect(() => decodeMessage(bytes.with(-17, 1))).toThrow(/does not lead up to its last entry/)
  })
})

describe('snapshotHead', () => {
  const whole = snapshotWith(MAX_TERM_HISTORY)

  it("a snapshot's whole term history is sent if it fits", () => {
    expect(snapshotHead(whole, 1e6).head.meta).toEqual(whole.meta)
  })

  it("a snapshot's term history is trimmed to the latest terms for a peer with a small message limit, so that a chunk still fits", () => {
    const { head, spareBytes } = snapshotHead(whole, 4_096)
    expect(head.meta.termHistory).toEqual(whole.meta.termHistory!.slice(-82))
    expect(encodedSize({ ...whole, ...head, chunk: new Uint8Array(spareBytes) })).toBe(4_096)
  })
})

describe('hashes in digest messages', () => {
  const responseWith = (length: number): Message => {
    const hashes = Array.from({ length }, (_, key) => [key, 2 ** 32 - 1] as const)
    return { type: 'digestResponse', term: 1, index: 2, digest: '', hashes }
  }
  const request: Message = { type: 'digestRequest', term: 1, index: 2, outvotedAt: 0, wantsHashes: true }

  it.each([request, ...[0, 1_023, 1_024].map(responseWith)])('a $type message about hashes round-trips', (message) => {
    const bytes = encodeMessage(message)
    expect(decodeMessage(bytes)).toEqual(message)
    expect(bytes.length).toBe(encodedSize(message))
  })

  const window = { key: 2 ** 32 - 1, start: 1, count: 2 }

  it.each([
    { pathWindow: { ...window, path: [] } },
    { pathWindow: { ...window, path: [[1, 2 ** 32 - 1] as const] }, wantsHashes: true },
  ])('a digest request with %j round-trips', (fields) => {
    const message: Message = { type: 'digestRequest', term: 1, index: 2, outvotedAt: 0, ...fields }
    const bytes = encodeMessage(message)
    expect(decodeMessage(bytes)).toEqual(message)
    expect(bytes.length).toBe(encodedSize(message))
    expect(() => decodeMessage(bytes.with(2, 8))).toThrow(/its flags are 8/)
  })

  it("a digest request's window has the flag 4, as in 0.2, and the flag 2 is refused", () => {
    const pathWindow = { ...window, path: [] }
    const bytes = encodeMessage({ type: 'digestRequest', term: 1, index: 2, outvotedAt: 0, pathWindow })
    expect(bytes[2]).toBe(4)
    expect(() => decodeMessage(bytes.with(2, 2))).toThrow(/sets an unused flag/)
  })

  it('a digest response with more than 1,024 hashes is neither encoded nor decoded', () => {
    expect(() => encodeMessage(responseWith(1_025))).toThrow(/at most 1024/)
    expect(() => decodeMessage(encodeMessage(responseWith(1)).with(-10, 4))).toThrow(/has 1025 items/)
  })
})
