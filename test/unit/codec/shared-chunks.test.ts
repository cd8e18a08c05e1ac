import { describe, expect, test } from 'vitest'
import { CHUNK_BYTES, SharedChunks } from '../../../src/codec/shared-chunks.js'

describe('SharedChunks', () => {
  test('a copy made by the pooled buffer allocator (SharedChunks) is unaffected by later copies and by changes to the source buffer', {
    tags: 'slow',
  }, () => {
    const chunks = new SharedChunks()
    // Sizes around both limits for sharing a chunk, and more copies than fit in one chunk.
    const sizes = [0, 1, 64, 65, 66, 1_000, CHUNK_BYTES / 16, CHUNK_BYTES / 16 + 1]
    const given = Array.from({ length: 200 }, (_, at) => new Uint8Array(sizes[at % sizes.length] ?? 0).fill(at))
    const copies = given.map((bytes) => chunks.copy(bytes))
    for (const bytes of given) bytes.fill(255)
    for (const [at, copy] of copies.entries()) {
      expect(copy).toEqual(new Uint8Array(sizes[at % sizes.length] ?? 0).fill(at))
    }
  })

  test('the pooled buffer allocator (SharedChunks) places copies of small byte arrays next to each other in one buffer', () => {
    const chunks = new SharedChunks()
    const one = chunks.copy(new Uint8Array(100))
    const other = chunks.copy(new Uint8Array(100))
    expect(other.buffer).toBe(one.buffer)
    expect(other.byteOffset).toBe(one.byteOffset + 100)
  })
})
