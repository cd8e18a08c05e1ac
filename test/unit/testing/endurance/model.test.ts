import { describe, expect, it } from 'vitest'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { createWriters, ViewChecker } from '../../../tools/src/endurance/model.js'
import { DAMAGED, MISSING, valueOf, type Versioned, versionOf } from '../../../tools/src/endurance/values.js'

/** The writers of a small state, and a database that stores their writes. */
function setUp() {
  const writers = createWriters(1024 * 1024, new SimulationRandom(1n))
  const database = new Map<string, number>()
  const store = (writes: readonly Versioned[]) => {
    for (const [key, version] of writes) {
      if (version === MISSING) database.delete(key)
      else database.set(key, version)
    }
  }
  const writeBatches = (count: number) => {
    for (let done = 0; done < count; done++) {
      for (const writer of writers) {
        store(writer.issue(8))
        writer.acknowledge()
      }
    }
  }
  writeBatches(50)
  const view = (): Versioned[] => [...database].sort(([one], [other]) => (one < other ? -1 : 1))
  return { writers, store, writeBatches, view }
}

function scan(checker: ViewChecker, entries: readonly Versioned[]): void {
  for (const page of [entries.slice(0, 10), entries.slice(10), []]) checker.check(page)
}

describe('ViewChecker', () => {
  it('a view that is read after later writes passes if it shows the time at which it was opened', () => {
    const { writers, writeBatches, view } = setUp()
    const checker = new ViewChecker('the view', writers)
    const entries = view()
    checker.opened()
    writeBatches(5)
    expect(() => scan(checker, entries)).not.toThrow()
  })

  it('a view passes both with and without a batch whose outcome is unknown, but not with half of it', () => {
    const { writers, store, view } = setUp()
    const writes = writers[0]!.issue(8)
    const check = () => scan(new ViewChecker('the view', writers), view())
    expect(check).not.toThrow()
    store(writes.slice(0, 8))
    expect(check).toThrow(/^the view has 'item\/0/)
    store(writes)
    expect(check).not.toThrow()
  })

  it('a view fails if it lacks a batch that was acknowledged before it was requested', () => {
    const { writers, writeBatches, view } = setUp()
    const entries = view()
    writeBatches(1)
    expect(() => scan(new ViewChecker('the view', writers), entries)).toThrow('opened between batches 51 and 51')
  })

  it('a view fails if it shows a batch that was issued after it was opened', () => {
    const { writers, writeBatches, view } = setUp()
    const checker = new ViewChecker('the view', writers)
    checker.opened()
    writeBatches(1)
    expect(() => scan(checker, view())).toThrow('opened between batches 50 and 50')
  })

  it.each<[string, (entries: Versioned[]) => Versioned[]]>([
    ['an older value', (entries) => entries.with(20, [entries[20]![0], entries[20]![1] - 1])],
    ['a missing key', (entries) => entries.toSpliced(20, 1)],
    ['a missing last key', (entries) => entries.slice(0, -1)],
    ['an extra last key', (entries) => [...entries, ['queue/4/0', 1]]],
  ])('a view with %s fails', (_, change) => {
    const { writers, view } = setUp()
    expect(() => scan(new ViewChecker('the view', writers), change(view()))).toThrow(/^the view has .*, instead of /)
  })
})

describe('versionOf', async () => {
  const KEY = 'item/0/1'
  const value = await valueOf([KEY, 7])

  it('an intact value gives the version that it was derived from', async () => {
    expect(await versionOf(KEY, value)).toBe(7)
  })

  it("a value that is changed, cut short, empty or another key's counts as damaged", async () => {
    const changed = Buffer.from(value)
    changed[value.length - 1]! ^= 1
    const wrong = [changed, value.subarray(0, -1), Buffer.alloc(0), await valueOf(['item/0/2', 7])]
    expect(await Promise.all(wrong.map((each) => versionOf(KEY, each)))).toEqual(wrong.map(() => DAMAGED))
  })
})
