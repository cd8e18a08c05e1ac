// @module-tag slow
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { collectGarbage, countFullCollections } from '../../../benchmarks/src/measure/garbage.js'

it('a forced collection frees an unreachable object, and is counted as a full one', async () => {
  const reference = new WeakRef({})
  // A WeakRef keeps its target until the end of the turn.
  await nextTurn()
  const fullCollections = countFullCollections()
  expect(fullCollections()).toBe(0)
  await collectGarbage()
  // Node.js reports a collection in the next turn.
  await nextTurn()
  expect(reference.deref()).toBeUndefined()
  expect(fullCollections()).toBeGreaterThan(0)
})
