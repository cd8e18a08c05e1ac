// msgpackr's extensions belong to the whole process, but must not change a command or a stored result. They can't be
// removed again, so this file needs a process of its own, which `vi.resetModules` gives it.
// @module-tag slow
import { createRequire } from 'node:module'
import * as fc from 'fast-check'
import { expect, it, vi } from 'vitest'
import { msgpackValues } from './plain-values.js'

class Path extends Array<number> {}
class Hash extends Uint8Array {}

const VALUES: readonly unknown[] = [
  ...(await fc.sample(msgpackValues, { seed: 1, numRuns: 300 })),
  ...[0, 255, 256, 65_535, 65_536].map((length) => [Buffer.alloc(length, 0xd3), -0, new Uint8Array(length)]),
  { path: Path.from([1, 2]), hash: Hash.from([3]), text: '\ufeff'.repeat(30) },
  { constructor: 'text', bytes: Buffer.from('x') },
  { toJSON: 1, constructor: 2 },
  { toJSON: 1, bytes: Buffer.from('x') },
]

it("extensions that the application adds to msgpackr don't change the bytes of a command or of a session's result", async () => {
  vi.resetModules()
  const { msgpackCodec } = await import('../../../src/codec/msgpack.js')
  const { resultCodecOf } = await import('../../../src/codec/result-codec.js')
  const encodeAll = () =>
    VALUES.flatMap((value) =>
      [msgpackCodec, resultCodecOf(msgpackCodec)].map((codec) => Buffer.from(codec.encode(value))),
    )
  const before = encodeAll()
  const { addExtension, pack } = createRequire(import.meta.url)('msgpackr/index-no-eval')
  const refuse = () => {
    throw new Error('not a value of this application')
  }

  for (const extension of [
    { Class: Path, type: 1, write: () => 'path', read: () => 'path' },
    { Class: Hash, type: 2, pack: () => Buffer.from('hash'), unpack: () => 'hash' },
    { Class: Buffer, write: () => 'buffer' },
    { Class: Uint8Array, type: 3, pack: () => Buffer.from('bytes'), unpack: () => 'bytes' },
    { Class: Object, type: 4, write: refuse, read: refuse },
  ]) {
    addExtension(extension)
    expect(encodeAll().filter((bytes, at) => !bytes.equals(before[at]!))).toEqual([])
  }
  expect(() => pack(new Uint8Array(1))).toThrow('not a value of this application')
})
