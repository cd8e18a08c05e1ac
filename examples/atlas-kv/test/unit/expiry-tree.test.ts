// Expired keys are removed in bulk, however many there are.
// @module-tag slow
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ExpiryTree, type ExpiryBranch } from '../../src/state-machine/expiry-tree.js'
import type { KvEntry } from '../../src/state-machine/stored-value.js'
import { Totals } from '../../src/state-machine/totals.js'
import { bySize } from '../../../../test/support/test-size.js'

/** The keys of a branch and all below it. */
function keysIn(branch: ExpiryBranch): string[] {
  return [...branch.names, ...(branch.children ?? []).flatMap((child) => (child === undefined ? [] : keysIn(child)))]
}

const time = fc.oneof(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 1, max: 100_000 }), fc.nat(2 ** 52))
const step = fc.oneof(
  fc.record({ key: fc.nat(400).map(String), at: time }),
  fc.record({ key: fc.nat(400).map(String), at: fc.constant(null) }),
  fc.record({ key: fc.constant(null), at: time }),
)

describe('ExpiryTree', () => {
  it('the index of key expiry times (ExpiryTree) removes and returns exactly the keys that have expired by a given time', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 800, size: 'max' }), (steps) => {
        // Small leaves, so that few keys make many branches.
        const tree = new ExpiryTree(4)
        const held = new Map<string, KvEntry>()
        for (const [index, { key, at }] of steps.entries()) {
          const old = key === null ? undefined : held.get(key)
          if (key !== null && old !== undefined) {
            tree.remove(key, old, Totals.of(key, old))
            held.delete(key)
          }
          if (key !== null && at !== null) {
            const entry = { value: '', expireAt: at, index }
            tree.add(key, entry, Totals.of(key, entry))
            held.set(key, entry)
          }
          if (key === null && at !== null) {
            const due = [...held].filter(([, { expireAt }]) => expireAt <= at).map(([name]) => name)
            const taken = tree.takeDue(at)
            expect(taken.flatMap(keysIn).sort()).toEqual(due.sort())
            expect(taken.reduce((sum, { totals }) => sum + totals.keys, 0)).toBe(due.length)
            for (const name of due) held.delete(name)
          }
          expect(tree.size).toBe(held.size)
        }
        const times = [...held.values()].map(({ expireAt }) => expireAt)
        expect(tree.next()).toBe(times.length === 0 ? null : Math.min(...times))
      }),
      { numRuns: bySize({ quick: 5, full: 100 }) },
    )
  })

  it('the index of key expiry times (ExpiryTree) removes 100,000 expired keys in bulk, as whole subtrees rather than key by key', () => {
    for (const spread of [0, 1]) {
      const tree = new ExpiryTree()
      const start = 1_800_000_000_000
      for (let i = 0; i < 100_000; i++) {
        const entry = { value: '', expireAt: start + i * spread, index: 1 }
        tree.add(`key-${i}`, entry, Totals.of(`key-${i}`, entry))
      }
      const due = tree.takeDue(start + 99_999)
      expect(due.reduce((sum, { totals }) => sum + totals.keys, 0)).toBe(100_000)
      expect(due.length).toBeLessThan(9 * 64)
      expect(tree.size).toBe(0)
    }
  })
})
