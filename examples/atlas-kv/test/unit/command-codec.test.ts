// The encoding of commands in the log: round trip, sizes, strictness.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { versionOf } from '../../src/state-machine/command.js'
import { commandSize, kvCommandCodec } from '../../src/state-machine/command-codec.js'
import { arbCommand, set } from './commands.js'

describe('kvCommandCodec', () => {
  it('every key-value command is unchanged by encoding and decoding, and commandSize predicts its encoded size', async () => {
    await fc.assert(
      fc.property(arbCommand, (command) => {
        const encoded = kvCommandCodec.encode(command)
        expect(encoded.length).toBe(commandSize(command))
        expect(kvCommandCodec.decode(Uint8Array.from(encoded))).toEqual(command)
      }),
    )
  })

  it('a key-value command is marked as state machine version 1 if and only if a version 1 release can decode the command', async () => {
    await fc.assert(
      fc.property(arbCommand, (command) => {
        expect(versionOf(command) === 1).toBe((kvCommandCodec.encode(command)[0] ?? 0) <= 9)
      }),
    )
  })

  it('decoding a key-value command throws if the data is truncated at any position or has an extra byte at the end', {
    tags: 'slow',
  }, async () => {
    await fc.assert(
      fc.property(arbCommand, (command) => {
        const encoded = kvCommandCodec.encode(command)
        for (let length = 0; length < encoded.length; length++) {
          expect(() => kvCommandCodec.decode(encoded.subarray(0, length))).toThrow(/can't be decoded/)
        }
        expect(() => kvCommandCodec.decode(Buffer.concat([encoded, Buffer.of(0)]))).toThrow(/left over/)
      }),
    )
  })

  it('the command decoder throws only RAFT_CORRUPTION on random bytes, and rejects a huge length prefix without allocating memory (H91)', {
    tags: 'slow',
  }, async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), (data) => {
        try {
          kvCommandCodec.decode(data)
        } catch (error) {
          expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
        }
      }),
      { numRuns: 2_000 },
    )
    // A delete of 2^42 keys in seven bytes.
    expect(() => kvCommandCodec.decode(Uint8Array.of(2, 128, 128, 128, 128, 128, 128, 1))).toThrow(/can't hold/)
  })

  it('the command decoder rejects a variable-length integer that is encoded with more bytes than necessary', () => {
    expect(() => kvCommandCodec.decode(Uint8Array.of(5, 0x81, 0x00, 97))).toThrow(/shortest form/)
  })

  it('the command decoder returns a value as a view of the input buffer instead of copying the bytes (H96)', () => {
    const encoded = Uint8Array.from(kvCommandCodec.encode(set('key', 'value')))
    const decoded = kvCommandCodec.decode(encoded)
    expect(decoded.type === 'set' ? decoded.value.buffer : null).toBe(encoded.buffer)
  })
})
