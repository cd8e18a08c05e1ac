// Tests for the storage that the example's lock protects with fencing tokens.
import { describe, expect, it } from 'vitest'
import { Storage } from '../../../examples/lock/src/storage.js'

describe('Storage', () => {
  it("the lock example's storage service rejects a write whose fencing token is older than the newest seen, and accepts an equal token", () => {
    const storage = new Storage()
    const taken = [3, 3, 7, 3, 6, 7].map((token, at) => storage.write({ token, value: `write ${at}` }))
    expect(taken).toEqual([true, true, true, false, false, true])
    expect(storage.value).toBe('write 5')
  })
})
