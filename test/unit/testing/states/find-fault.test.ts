// `findFault` explains what is wrong with a faulty state machine, and accepts a correct one whatever local data it
// keeps.
import { randomUUID } from 'node:crypto'
import type { ApplyContext, StateMachine } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { findFault } from '../../../../src/testing/states/find-fault.js'

interface Change {
  readonly item: string
  readonly by: number
}

const encode = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value))

async function decode(chunks: AsyncIterable<Uint8Array>): Promise<unknown> {
  const bytes: Uint8Array[] = []
  for await (const chunk of chunks) bytes.push(chunk)
  return JSON.parse(Buffer.concat(bytes).toString())
}

class Stock implements StateMachine<Change, unknown> {
  items = new Map<string, unknown>()
  apply(change: Change): unknown {
    const count = ((this.items.get(change.item) as number | undefined) ?? 0) + change.by
    this.items.set(change.item, count)
    return count
  }
  async *snapshot(): AsyncGenerator<Uint8Array> {
    yield encode([...this.items].sort())
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.items = new Map((await decode(chunks)) as [string, unknown][])
  }
}

interface Fields {
  count: number
  cacheHits: number
  readonly last: Map<string, number>
  readonly cache: Map<string, number>
  readonly squares: Map<number, number>
}

/** Returns a Stock subclass with extra `fields` that also runs `act` on each apply. */
const also = (act: (machine: Fields, change: Change) => void, fields: object = {}) =>
  class extends Stock {
    constructor() {
      super()
      Object.assign(this, structuredClone(fields))
    }
    override apply(change: Change) {
      act(this as unknown as Fields, change)
      return super.apply(change)
    }
  }

const shared = new Map<string, number>()

class Shared extends Stock {
  override apply({ item, by }: Change) {
    shared.set(item, (shared.get(item) ?? 0) + by)
    return shared.get(item)
  }
}

class FirstItem extends Stock {
  override apply(change: Change) {
    super.apply(change)
    return [...this.items.keys()][0]
  }
}

class ForgetsAll extends Stock {
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    for await (const _ of chunks);
  }
}

class YieldsText extends Stock {
  override async *snapshot(): AsyncGenerator<Uint8Array> {
    yield JSON.stringify([...this.items]) as unknown as Uint8Array
  }
}

class WholeChunks extends Stock {
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    for await (const chunk of chunks) this.items = new Map(JSON.parse(Buffer.from(chunk).toString()) as [])
  }
}

class Hidden extends Stock {
  #count = 0
  override apply(change: Change) {
    this.#count += 1
    return super.apply(change)
  }
  get count() {
    return this.#count
  }
}

class Appends extends Stock {
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    for (const [item, count] of (await decode(chunks)) as [string, number][]) {
      this.items.set(item, ((this.items.get(item) as number | undefined) ?? 0) + count)
    }
  }
}

class StaleCache extends Stock {
  readonly cache = new Map<string, unknown>()
  override apply(change: Change) {
    this.items.set(change.item, this.cache.get(change.item) ?? this.items.get(change.item))
    this.cache.set(change.item, super.apply(change))
  }
}

class Tree {
  readonly shape: string
  constructor(shape: string) {
    this.shape = shape
  }
}

class Treed extends Stock {
  tree = new Tree('empty')
  override apply(change: Change) {
    this.tree = new Tree('grown')
    return super.apply(change)
  }
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    await super.restore(chunks)
    this.tree = new Tree('built at once')
  }
}

class Indexed extends Stock {
  lastApplied = 0
  override apply(change: Change, context?: ApplyContext) {
    this.lastApplied = context?.index ?? 0
    return super.apply(change)
  }
}

/** A state machine whose state is in a closure, so it has no visible fields. */
const closure = (isRight: boolean) => (): StateMachine<Change, unknown> => {
  let sum = 0
  return {
    apply: ({ by }) => void (sum += by),
    async *snapshot() {
      yield encode(sum)
    },
    async restore(chunks) {
      const restored = (await decode(chunks)) as number
      if (isRight) sum = restored
    },
  }
}

const log = Array.from({ length: 12 }, (_, at) => ({
  decode: (): Change => ({ item: at % 3 === 1 ? 'bolts' : 'nuts', by: at + 1 }),
  context: { index: at + 2, term: 1, timestamp: 1_700_000_000_000 + 10 * at },
}))

const find = (create: () => StateMachine<Change, unknown>) => findFault({ create, log, digest: null })

describe('findFault on faulty state machines', () => {
  it.each<[string, () => StateMachine<Change, unknown>, RegExp]>([
    [
      'restores nothing',
      () => new ForgetsAll(),
      /^after `restore` the state differs: `items` was Map\(2\) .* and is empty$/,
    ],
    [
      'does not restore a number',
      () => new (also((self) => void self.count++, { count: 0 }))(),
      /: `count` was 6 and is 0 \(if this field is not state, use the `digest` option to define what is\)$/,
    ],
    [
      'does not restore a private field',
      () => new Hidden(),
      /: `#count` was 6 and is 0 \(if this field is not state, use the `digest` option to define what is\)$/,
    ],
    [
      'does not restore a map',
      () => new (also((self, { item, by }) => self.last.set(item, by), { last: new Map() }))(),
      /: `last` was Map\(2\) .* and is empty \(if this field is not state/,
    ],
    [
      'does not restore state held in a closure',
      closure(false),
      /^after `restore` the state differs: what `snapshot` gives was '21' and is '0'$/,
    ],
    [
      'merges a snapshot into its old state',
      () => new Appends(),
      /^after `restore` over an older state.*: `items.get\('nuts'\)` was \d+ and is \d+\. Does `restore` replace the whole state/,
    ],
    [
      'keeps its cache across a restore',
      () => new StaleCache(),
      /^after `restore` over an older state, and further commands .*`items.get\('nuts'\)`.* such as a cache\?$/,
    ],
    [
      'yields strings instead of bytes',
      () => new YieldsText(),
      /^`snapshot` must yield Uint8Array, and yielded a string$/,
    ],
    [
      'treats each chunk as the whole snapshot',
      () => new WholeChunks(),
      /^`restore` failed on the output of `snapshot`: .*JSON/,
    ],
    [
      'depends on the order of a map',
      () => new FirstItem(),
      /^after `restore` and further commands .* is 'nuts' without the restore and 'bolts' with it$/,
    ],
    [
      'shares a module variable between instances',
      () => new Shared(),
      /^two state machines that applied the same commands differ: .*a module-level variable, or does the factory read a clock or random numbers\?$/,
    ],
    [
      'reads the clock',
      () => new (also((self) => Object.assign(self, { at: Date.now() })))(),
      /^`apply` reads the wall clock \(Date\.now\), .*: `at` is \d+ on one node and \d+ on another. Instead, use `context.timestamp`$/,
    ],
    [
      'calls new Date()',
      () => new (also((self) => Object.assign(self, { at: new Date() })))(),
      /^`apply` reads the wall clock \(new Date\(\)\)/,
    ],
    [
      'calls Math.random',
      () => new (also((self) => Object.assign(self, { id: Math.random() })))(),
      /^`apply` reads random numbers \(Math\.random\).*draw them before you propose/,
    ],
    [
      'calls an imported randomUUID',
      () => new (also((self) => Object.assign(self, { id: randomUUID() })))(),
      /^`apply` reads random numbers \(randomUUID of node:crypto\)/,
    ],
    [
      'throws',
      () =>
        new (also(() => {
          throw new Error('no')
        }))(),
      /^`apply` threw 'no', which stops the node/,
    ],
  ])(
    'the state machine checker (findFault) explains what is wrong with a state machine that %s',
    async (_, create, sentence) => {
      expect((await find(create)).fault).toMatch(sentence)
    },
  )
})

describe('findFault on correct state machines', () => {
  it.each<[string, () => StateMachine<Change, unknown>]>([
    ['has all its state in its snapshot', () => new Stock()],
    ['stores the last applied index', () => new Indexed()],
    ['is a closure', closure(true)],
    [
      'has a cache and counts its hits',
      () =>
        new (also((self, { item }) => self.cache.set(item, self.cacheHits++), {
          cache: new Map(),
          cacheHits: 0,
        }))(),
    ],
    ['reads performance.now without storing it', () => new (also(() => void performance.now()))()],
    ['stores its log position', () => new (also((self) => Object.assign(self, { place: { index: 5, term: 1 } })))()],
    [
      'counts its restores',
      () =>
        new (class extends Stock {
          restores = 0
          override async restore(chunks: AsyncIterable<Uint8Array>) {
            this.restores += 1
            await super.restore(chunks)
          }
        })(),
    ],
    ['holds a class instance whose internal shape differs after a restore', () => new Treed()],
  ])('the state machine checker (findFault) reports no problem for a state machine that %s', async (_, create) => {
    expect(await find(create)).toEqual({ fault: null, warnings: [] })
  })

  it('the state machine checker (findFault) never lowers the version when it applies a log a second time', async () => {
    const upgraded = log.map(({ decode, context }, at) => ({
      decode,
      context: { ...context, version: at < 3 ? 1 : 2 },
    }))
    const versions: number[][] = []
    const create = () => {
      const seen = versions[versions.push([]) - 1]!
      return { ...closure(true)(), apply: (_: Change, { version }: ApplyContext) => void seen.push(version!) }
    }
    expect((await findFault({ create, log: upgraded, digest: null })).fault).toBeNull()
    expect(versions.some((seen) => seen.length === 2 * log.length)).toBe(true)
    for (const seen of versions) expect(seen).toEqual(seen.toSorted())
  })

  it('the state machine checker (findFault) only warns, and does not fail, if restore() loses a field that may be just a cache', async () => {
    const squares = also((self, { by }) => self.squares.set(by, by * by), {
      squares: new Map(),
    })
    const { fault, warnings } = await find(() => new squares())
    expect(fault).toBeNull()
    expect(warnings).toEqual([
      expect.stringMatching(
        /^after `restore` the field `squares` doesn't hold what it held before: this is fine for a cache/,
      ),
    ])
  })

  it('the state machine checker (findFault) only warns, and does not fail, for a state machine that caches just its latest result', async () => {
    const newest = also(
      (self, { item }) => {
        self.squares.clear()
        self.squares.set(item.length, item.length ** 2)
      },
      { squares: new Map() },
    )
    const log = ['bolts', 'nuts', 'nuts', 'nuts'].map((item, at) => {
      return { decode: (): Change => ({ item, by: 1 }), context: { index: at + 2, term: 1, timestamp: at } }
    })
    const { fault, warnings } = await findFault({ create: () => new newest(), log, digest: null })
    expect({ fault, warnings }).toEqual({
      fault: null,
      warnings: [expect.stringMatching(/`squares`.*this is fine for a cache/)],
    })
  })

  it("findFault gives a warning, not a fault, if the state machine's restore is not implemented yet", async () => {
    class Unfinished extends Stock {
      override async restore(): Promise<void> {
        throw new Error('later')
      }
    }
    expect(await find(() => new Unfinished())).toMatchObject({
      fault: null,
      warnings: ['`restore` was not tried, because it threw before it read anything: later'],
    })
  })
})
