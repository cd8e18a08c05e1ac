// The script cache counts a script by its length, so it must keep no more memory than that.
import { expect, it } from 'vitest'
import { ScriptCache } from '../../src/state-machine/script-cache.js'

it("a cached script keeps neither its request nor a slab of Node's buffer pool alive", () => {
  const cache = new ScriptCache()
  cache.add('sha', Buffer.from('EVAL return 1').subarray(5))
  const text = cache.find('sha')
  expect([text?.toString(), text?.buffer.byteLength]).toEqual(['return 1', 8])
})
