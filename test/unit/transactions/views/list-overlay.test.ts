// A list with many pieces, against an array.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { spliceArray } from '../../../../src/transactions/effects/splice-array.js'
import { ListOverlay } from '../../../../src/transactions/views/list-overlay.js'
import { ArrayTable } from '../../../../src/transactions/views/tables.js'
import { SEED } from '../../../support/seed.js'

const edit = fc.record({ start: fc.nat(), deleteCount: fc.nat(2), itemCount: fc.nat(2), index: fc.nat() })

describe('ListOverlay', () => {
  it('random splices and writes give the items of an array, and so do their net changes', {
    tags: 'slow',
  }, async () => {
    const property = fc.property(fc.nat(80), fc.array(edit, { maxLength: 80, size: 'max' }), (length, edits) => {
      const below = Array.from({ length }, (_, at) => `old ${at}`)
      const twin = [...below]
      const overlay = new ListOverlay(new ArrayTable(below))
      for (const [round, { itemCount, ...given }] of edits.entries()) {
        const start = given.start % (twin.length + 1)
        const items = Array.from({ length: itemCount }, (_, at) => `new ${round}.${at}`)
        const deleteCount = twin.splice(start, given.deleteCount, ...items).length
        overlay.splice({ start, deleteCount, items })
        if (twin.length === 0) continue
        const index = given.index % twin.length
        expect(overlay.get(index)).toBe(twin[index])
        twin[index] = `set ${round}`
        overlay.set(index, twin[index])
      }
      expect(Array.from({ length: overlay.length }, (_, at) => overlay.get(at))).toEqual(twin)
      const { patches, splices } = overlay.changes()
      for (const [index, item] of patches) below[index] = item as string
      spliceArray(below, splices)
      expect(below).toEqual(twin)
    })
    await fc.assert(property, { seed: SEED, numRuns: 200 })
  })
})
