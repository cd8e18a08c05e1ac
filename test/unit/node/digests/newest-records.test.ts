// The newest records of a large collection, which each comparison and the replay check cover.
import { createStateMachine, encodeMessage } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { MAX_COLLECTIONS, MAX_LEVEL, NEWEST_COUNT, newestHashOf } from '../../../../src/node/digests/newest-records.js'
import { MAX_FIELDS, StateHashes } from '../../../../src/node/digests/state-hashes.js'
import { MAX_COST } from '../../../../src/node/digests/structural-hash.js'
import { ComparedCluster, IDS, PLACEMENTS } from '../../../support/compared-cluster.js'
import { createTrail, RECORD_COUNT, TRAILS } from '../../../support/large-fields.js'

const newestOf = (value: unknown, maxCost = MAX_COST, state = {}) => newestHashOf({ key: 1, state, value }, maxCost)
const recordsOf = (length: number) => Array.from({ length }, (_, id) => ({ id }))
const entriesOf = (length: number) => recordsOf(length).map((record) => [`id-${record.id}`, record] as const)

/** How members with these two values compare. */
function compare(one: unknown, other: unknown): 'equal' | 'different' | 'uncompared' {
  const [first, second] = [one, other].map((value) => newestOf(value).keyed)
  if (!first || first[0] !== second?.[0]) return 'uncompared'
  return first[1] === second[1] ? 'equal' : 'different'
}

function compareChanged<Value>(create: () => Value, change: (value: Value) => unknown) {
  const changed = create()
  change(changed)
  return compare(create(), changed)
}

describe('the hash of the newest records', () => {
  it.each<[string, (entries: ReturnType<typeof entriesOf>) => unknown]>([
    ['an array', (entries) => entries],
    ['a Map', (entries) => new Map(entries)],
    ['an object', (entries) => Object.fromEntries(entries)],
  ])('covers exactly the last 256 of %s', (_, create) => {
    const results = [1, NEWEST_COUNT - 1, NEWEST_COUNT, NEWEST_COUNT + 1].map((age) => {
      const entries = entriesOf(1_000)
      entries.at(-age)![1].id = -1
      return compare(create(entriesOf(1_000)), create(entries))
    })
    expect(results).toEqual(['different', 'different', 'different', 'equal'])
  })

  it.each([-1, 0, 1])('covers a collection %i levels past the deepest only within it', (excess) => {
    const nested = (records: unknown) => ({
      other: recordsOf(1_000),
      inner: Array.from({ length: MAX_LEVEL + excess - 1 }).reduce((inner) => ({ inner }), records),
    })
    expect(compare(nested(recordsOf(1_000)), nested(recordsOf(1_001)))).toBe(excess > 0 ? 'equal' : 'different')
  })

  it.each([-1, 0, 1])('covers the oldest of %i more than the most collections only within them', (excess) => {
    const create = () => Array.from({ length: MAX_COLLECTIONS + excess }, () => recordsOf(300))
    expect(compareChanged(create, ([oldest]) => oldest!.pop())).toBe(excess > 0 ? 'equal' : 'different')
  })

  it('covers the collection that is the last record of a large one, although that record is too large', () => {
    const create = () => new Map<string, object>(entriesOf(1_000)).set('today', recordsOf(50_000))
    expect(compareChanged(create, (days: any) => (days.get('today').at(-1).id = -1))).toBe('different')
  })

  it('the hash stays the same between releases', () => {
    const sample = { list: recordsOf(300), byId: new Map(entriesOf(300)), seen: new Set(recordsOf(300)) }
    expect(newestOf(sample).keyed).toMatchInlineSnapshot(`
      [
        197584637,
        3838090611,
      ]
    `)
  })

  it('covers the last of a few large records', () => {
    const create = () => ({ count: 100, files: recordsOf(100).map(() => new Uint8Array(100_000)) })
    expect(compareChanged(create, ({ files }) => files.at(-1)!.fill(1))).toBe('different')
  })

  it('covers the size of a nested Set, but not its items', () => {
    const create = (items: unknown[]) => ({ seen: new Set(items) })
    const others = [recordsOf(1_001), recordsOf(1_000).reverse()]
    expect(others.map((items) => compare(create(recordsOf(1_000)), create(items)))).toEqual(['different', 'equal'])
  })

  it('the hash ends before a class instance, which the next release may replace', () => {
    const create = (value: unknown) => [...recordsOf(1_000), { value }, { id: 0 }]
    expect(compare(create(new URL('file:a')), create('file:a'))).toBe('uncompared')
  })

  it("follows no reference to the state or to a record's containers", () => {
    const hashOf = (state: object, last: number) => {
      const audit = { state, records: [] as object[] }
      for (let id = 0; id < 50_000; id++) audit.records.push({ id: id === 49_999 ? last : id, audit, state })
      return newestOf(audit, MAX_COST, state).keyed![1]
    }
    expect(hashOf({ added: recordsOf(1_000) }, 0)).toBe(hashOf({}, 0))
    expect(hashOf({}, 1)).not.toBe(hashOf({}, 0))
  })

  it("the hash keeps what it has found before a value that can't be read", () => {
    const { proxy, revoke } = Proxy.revocable({}, {})
    revoke()
    expect(compare({ proxy, all: recordsOf(1_000) }, { proxy, all: recordsOf(1_001) })).toBe('different')
  })

  it.each([-1, 0, 1])('the hash leaves out a Map with %i records more than it may pass over', (excess) => {
    const length = NEWEST_COUNT + 8_000 + excess
    const { keyed, isIncomplete } = newestOf(new Map(Array.from({ length }, (_, at) => [at, 0])), 1_000)
    expect([keyed === null, isIncomplete]).toEqual([excess > 0, excess > 0])
  })
})

describe('another order of keys', () => {
  const swapLast = <Item>(items: Item[]) => items.toSpliced(-2, 2, items.at(-1)!, items.at(-2)!)

  it.each([
    ['a Map', (entries: ReturnType<typeof entriesOf>) => new Map(entries)],
    ['an object', Object.fromEntries],
  ])('in %s is no difference, and is compared if the newest records are the same', (_, create) => {
    const others = [swapLast(entriesOf(1_000)), entriesOf(1_000).reverse()]
    expect(others.map((each) => compare(create(entriesOf(1_000)), create(each)))).toEqual(['equal', 'uncompared'])
  })

  it.each([100, 1_000])('among collections of %i records is compared', (length) => {
    const a = recordsOf(length)
    const b = recordsOf(length).reverse()
    expect(compare({ a, b }, { b, a })).toBe('equal')
  })

  it('in a Map whose keys are equal objects is no difference', () => {
    const entries = recordsOf(1_000).map((record) => [{}, record] as const)
    expect(compare(new Map(entries), new Map(entries.toReversed()))).toBe('equal')
  })

  it('among records that share a cycle is no difference', () => {
    const ann: Record<string, unknown> = { name: 'ann' }
    const bob = { name: 'bob', friend: ann }
    ann['friend'] = bob
    const entries = [...entriesOf(1_000), ...Object.entries({ ann, bob })]
    expect(compare(new Map(entries), new Map(swapLast(entries)))).toBe('uncompared')
  })
})

it('200 large fields fit the smallest frame, and those whose newest records are past the limit are reported', () => {
  const names = Array.from({ length: MAX_FIELDS }, (_, at) => `field${at}`)
  const given = createStateMachine({ initialState: Object.fromEntries(names.map((name) => [name, [0]])), apply() {} })
  for (const name of names) given.state[name] = Array<number>(5_000).fill(0)
  const hashes = new StateHashes({ given, diskStates: new Map() }, () => {})
  // Each summary finds one more field too large.
  const last = names.map(() => hashes.compute(1)).at(-1)!
  const message = { type: 'digestResponse', term: 1, index: 1, digest: 'x'.repeat(256), hashes: [...last] } as const
  expect(encodeMessage(message).length).toBeLessThan(4_000)
  expect(hashes.uncompared.size).toBeGreaterThan(0)
  expect(last.size).toBe(2 * MAX_FIELDS - hashes.uncompared.size)
})

describe.each(Object.keys(TRAILS))('a large trail that is %s', { tags: 'slow' }, (shape) => {
  /** Only the last record is after c's snapshot. */
  async function startTrail() {
    const cluster = await new ComparedCluster('alone').start(() => ({ main: createTrail(shape) }))
    await cluster.propose(RECORD_COUNT)
    await cluster.settled(cluster.node('c').read(() => null))
    await cluster.settled(cluster.node('c').takeSnapshot())
    await cluster.propose(1)
    await cluster.compare()
    return cluster
  }

  it('a large trail fails the replay check of a release that changes its newest record, and passes that of the rollback', async () => {
    const cluster = await startTrail()
    const changed = createTrail(shape, { cents: 1 })
    await expect(cluster.restart('c', { main: changed })).rejects.toThrow(/replay.*'audit'/is)
    await cluster.restart('c', { main: createTrail(shape) })
    await cluster.compare()
    expect([cluster.lines, cluster.node('c').status().ready]).toEqual([[], true])
  })

  it('raises no alarm in a deployment that changes the order of the newest keys', async () => {
    const cluster = await startTrail()
    for (const id of IDS.toReversed()) {
      await cluster.restart(id, { main: createTrail(shape, { isReversed: true }) })
      await cluster.lead('a')
      await cluster.propose(300)
      await cluster.rounds(1)
    }
    expect([cluster.alarms, cluster.node('a').status().divergence]).toEqual([[], null])
  })
})

it.each(PLACEMENTS)(
  'each comparison finds a wrong newest record, wherever its window is (%s)',
  {
    tags: 'slow',
  },
  async (placement) => {
    const trails = new Map(IDS.map((id) => [id as string, createTrail('an array')]))
    const cluster = await new ComparedCluster(placement, { onDivergence: 'report' }).start((id) => ({
      main: trails.get(id)!,
    }))
    await cluster.propose(3 * RECORD_COUNT)
    await cluster.rounds(2)
    trails.get('c')!.state.audit.at(-1).cents += 1
    await cluster.rounds(1)
    const fields = [placement === 'alone' ? 'audit' : 'main/audit']
    expect(cluster.node('a').status().divergence).toMatchObject({ groups: [['a', 'b'], ['c']], fields, agreedIndex: 0 })
  },
)
