// Checks that testStateMachine explains the mistakes in a subclass of LevelState in that class's own terms.
import * as fc from 'fast-check'
import { type ApplyContext, combine } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { testStateMachine } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { outcomeOf } from './disk-machines.js'

const ALL_NODES = 'all nodes hold the same state'
const command = fc.constantFrom('one', 'two')
const outcome = (name: string, create: () => object, options: object = {}) =>
  outcomeOf(name, create as never, { command, numRuns: 10, ...options })

type Pages = ReturnType<typeof pagesOf>
const pagesOf = (transaction: LevelTransaction) =>
  transaction.database<string, unknown>('pages', { valueEncoding: 'json' })

/** Version 2 adds the command 'two'. */
class Wiki extends LevelState<string> {
  readonly version = 2
  readonly #edit: (pages: Pages, title: string, context: ApplyContext) => unknown

  constructor(edit: (pages: Pages, title: string, context: ApplyContext) => unknown) {
    super()
    this.#edit = edit
  }

  protected override validate(title: string, { version }: { version: number }): void {
    if (title === 'two' && version < 2) throw new Error('too early')
  }

  protected override execute(title: string, transaction: LevelTransaction, context: ApplyContext): unknown {
    if (title === 'two' && context.version !== 2) throw new Error('applied too early')
    return this.#edit(pagesOf(transaction), title, context)
  }
}

class NumberedInField extends LevelState<string> {
  #nextId = 1

  protected override execute(title: string, transaction: LevelTransaction): void {
    pagesOf(transaction).put(title, this.#nextId++)
  }
}

class Cached extends LevelState<string> {
  readonly cache = new Map<string, number>()

  protected override execute(title: string, transaction: LevelTransaction): void {
    const pages = pagesOf(transaction)
    const count = (this.cache.get(title) ?? (pages.get(title) as number | undefined) ?? 0) + 1
    this.cache.set(title, count)
    pages.put(title, count)
  }
}

describe('testStateMachine on a LevelState', { timeout: 600_000 }, () => {
  it('testStateMachine accepts a LevelState whose validate holds a command back until version 2', async () => {
    const create = () => new Wiki(async (pages, title) => pages.put(title, (await pages.entries()).length))
    await expect(testStateMachine(create, { command, seed: 1, numRuns: 1 })).resolves.toBeUndefined()
  })

  it('testStateMachine names the database, the key and both values if version 2 of a LevelState stores Date.now()', async () => {
    const create = () => new Wiki((pages, title, { version }) => pages.put(title, version === 2 ? Date.now() : 0))
    expect(await outcome(ALL_NODES, create)).toMatch(
      /^`execute` reads the wall clock .+ the key '\w+' of the database 'pages' is '(\d+)' on one node and '(?!\1)\d+' on another/,
    )
  })

  it('testStateMachine names the part, the key and the field if a combined LevelState takes ids from a field', async () => {
    const options = { command: command.map((title) => ({ part: 'wiki', command: title })) }
    const found = await outcome(ALL_NODES, () => combine({ wiki: new NumberedInField() }), options)
    expect(found).toMatch(
      /in the part 'wiki', the key '\w+' of the database 'pages' is '2' without the restore and '1'/,
    )
    expect(found).toContain("possible cause: in the part 'wiki', the field `#nextId` of your LevelState changed")
  })

  it.each([ALL_NODES, 'commands that were not committed'])(
    'testStateMachine advises the transaction, not a write buffer, for a LevelState with a cache, in the case: %s',
    async (name) => {
      const found = await outcome(name, () => new Cached())
      expect(found).toMatch(/the key '\w+' of the database 'pages'[^]+the field `cache` .+ in the transaction/)
      expect(found).not.toContain('write buffer')
    },
  )

  const RELEASES = 'both releases give the same results and digests'
  const writing = (keys: readonly string[]) => new Wiki((pages, title) => keys.forEach((key) => pages.put(key, title)))

  it.each<[string, (wiki: Wiki) => object, object]>([
    ['', (wiki) => wiki, {}],
    ['', (wiki) => wiki, { digest: (wiki: Wiki) => wiki.database('pages').get('a') }],
    [
      "in the part 'wiki', ",
      (wiki) => combine({ wiki }),
      { command: command.map((title) => ({ part: 'wiki', command: title })) },
    ],
  ])('testStateMachine names the order of the writes if a release swaps two of them (%#)', async (part, wrap, more) => {
    const previous = () => wrap(writing(['a', 'b']))
    const found = await outcome(RELEASES, () => wrap(writing(['b', 'a'])), { previous, ...more })
    expect(found).toContain(`${part}the digest is `)
    expect(found).toMatch(/the keys and values are equal, .+ keep the writes of each command and their order/)
    expect(await outcome(RELEASES, previous, { previous, ...more })).toBe('passed')
  })

  it("testStateMachine doesn't blame the order of the writes if a release stores other keys", async () => {
    const found = await outcome(RELEASES, () => writing(['a', 'c']), { previous: () => writing(['a', 'b']) })
    expect(found).toContain('as in the previous release')
    expect(found).not.toContain('order')
  })

  it('testStateMachine accepts a LevelState that writes after each of several concurrent range reads', async () => {
    const count = async (pages: Pages, title: string) => {
      const { length } = await pages.entries({ gt: `${title}/`, lt: `${title}0` })
      pages.put(`count/${title}`, length)
    }
    const edit = async (pages: Pages, title: string, { index }: ApplyContext) => {
      if (index % 3 === 0) await Promise.all(['one', 'two', 'none'].map((each) => count(pages, each)))
      else pages.put(`${title}/${index}`, 0)
    }
    expect(await outcome('commands that were not committed', () => new Wiki(edit))).toBe('passed')
  })

  it.each<[string, (pages: Pages, title: string) => unknown, RegExp]>([
    [
      'entries()',
      (pages, title) => void pages.entries().then((all) => pages.put(title, all.length)),
      /^`execute` returned while it was reading the database 'pages': an `await` is missing/,
    ],
    [
      'a function that writes later',
      (pages, title) => void new Promise(setImmediate).then(() => pages.put(title, pages.get(title) ?? 1)),
      /`execute` then read the database 'pages', which had no effect: an `await` is missing/,
    ],
  ])(
    'testStateMachine reports a missing await of %s, with one command and no unhandled rejection',
    async (_, edit, message) => {
      const found = await outcome('apply reads no clock', () => new Wiki(edit))
      expect(found).toMatch(message)
      expect(found).toMatch(/shrunk \d+ times: \["\w+"\]/)
    },
  )
})
