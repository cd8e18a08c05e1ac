import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { encodeMessage } from '../../../src/codec/message-codec.js'
import type { AppendEntries } from '../../../src/core/index.js'
import { makeFrame } from '../../../src/transports/tcp/frame.js'
import { MessageFrames } from '../../../src/transports/tcp/message-frames.js'

function append(sizes: readonly number[], prevLogIndex = 0): AppendEntries {
  const entries = sizes.map((size, at) => {
    const data = new Uint8Array(new ArrayBuffer(size)).fill(at + 1)
    return { index: prevLogIndex + at + 1, term: 2, type: 'command' as const, timestamp: 5, data }
  })
  return { type: 'appendEntries', term: 2, addedAt: 0, prevLogIndex, prevLogTerm: 1, leaderCommit: 0, entries }
}

function framesOf(maxPayloadBytes = 1_000_000) {
  const warnings: unknown[] = []
  return { frames: new MessageFrames(maxPayloadBytes, { record: (...all) => void warnings.push(all) }), warnings }
}

test('the pieces of a frame add up to the contiguous frame, for any mix of empty, small and large entries', async () => {
  const sizes = fc.array(fc.constantFrom(0, 1, 300, 4_097, 40_000), { maxLength: 5 })
  await fc.assert(
    fc.property(sizes, fc.boolean(), (each, hasExtension) => {
      const message = { ...append(each, 7), ...(hasExtension && { prevTermTimestamp: 3 }) }
      const { bytes, rest, sizeBytes } = framesOf().frames.of(message)!
      const expected = makeFrame('message', encodeMessage(message))
      expect(Buffer.compare(Buffer.concat([bytes, ...rest]), expected)).toBe(0)
      expect(sizeBytes).toBe(expected.length)
    }),
  )
})

test('a frame refers to large payloads instead of copying them, and copies small ones', () => {
  const { frames } = framesOf()
  const large = append([16_384, 16_384])
  for (const { data } of large.entries) expect(frames.of(large)!.rest).toContain(data)
  expect(frames.of(append([256, 256]))!.rest).toEqual([])
})

test('a second follower gets the same frames as the first, until the commit index moves', { tags: 'slow' }, () => {
  const { frames } = framesOf()
  const messages = [append([16_384]), append([16_384], 1), append([10], 2)]
  const first = messages.map((message) => frames.of(message))
  for (const [at, message] of messages.entries()) expect(frames.of({ ...message })).toBe(first[at])
  expect(frames.of({ ...messages[0]!, leaderCommit: 1 })).not.toBe(first[0])
})

test('large entries that exceed the frame limit are counted as unsendable, with the option to raise', () => {
  const { frames, warnings } = framesOf(30_000)
  expect(frames.of(append([16_384, 16_384]))).toBeNull()
  expect(warnings).toEqual([['unsendableMessages', expect.stringMatching(/has 32884 bytes.*raise maxFrameBytes/)]])
})
