import { describe, expect, it } from 'vitest'
import { freeBuffer, freeEnclosingBuffer, MAX_SPARE_BUFFERS, reusableBuffer } from '../../src/base/buffers.js'

describe('large buffers', () => {
  it('freeBuffer detaches a large buffer that the bytes fill', () => {
    const bytes = new Uint8Array(65_536)
    freeBuffer(bytes)
    expect(bytes.buffer.byteLength).toBe(0)
  })

  it('freeBuffer leaves a small buffer, and a buffer that also holds other bytes', () => {
    const kept = [new Uint8Array(100), new Uint8Array(65_536).subarray(1)]
    for (const bytes of kept) freeBuffer(bytes)
    expect(kept.map(({ length }) => length)).toEqual([100, 65_535])
  })

  it('freeEnclosingBuffer frees a reusable buffer through a part of it, and leaves any other buffer', () => {
    const both = [reusableBuffer(50_000), new Uint8Array(50_000)]
    for (const bytes of both) freeEnclosingBuffer(bytes.subarray(10))
    expect(both.map(({ length }) => length)).toEqual([0, 50_000])
  })

  it('reusableBuffer returns each of the latest freed buffers once, and only for their exact size', () => {
    const take = (): Uint8Array[] => Array.from({ length: MAX_SPARE_BUFFERS + 1 }, () => reusableBuffer(40_000))
    for (const [at, bytes] of take().entries()) freeBuffer(bytes.fill(at + 1))

    expect(reusableBuffer(39_999)[0]).toBe(0)
    expect(take().map(([first]) => first)).toEqual([9, 8, 7, 6, 5, 4, 3, 2, 0])
  })
})
