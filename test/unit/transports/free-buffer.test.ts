import { describe, expect, it } from 'vitest'
import { freeBuffer } from '../../../src/transports/tcp/free-buffer.js'

describe('freeBuffer', () => {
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
})
