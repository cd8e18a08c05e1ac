// The lines that `helios-raft export` prints for a plain state: equal for equal states, and different for all others.
import { describe, expect, it } from 'vitest'
import { PlainLines } from '../../../src/cli/offline/plain-lines.js'

const LONG = 'x'.repeat(2_000)

const linesOf = (state: object): string[] => [...new PlainLines('main', state)]
const rowsOf = (state: object): unknown[] =>
  linesOf(state).map((line) => {
    const { path, type, value } = JSON.parse(line)
    return [path, type ?? value]
  })
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at)

/** Returns the lines that only `state` has. */
function onlyIn(state: object, other: object): string[] {
  const otherLines = new Set(linesOf(other))
  return linesOf(state).filter((line) => !otherLines.has(line))
}

/** Returns people who all know each other, and differ only in their keys. */
function friends(names: readonly string[]): { people: Map<string, { cents: number; knows: Set<object> }> } {
  const people = new Map(names.map((name) => [name, { cents: 0, knows: new Set<object>() }]))
  for (const person of people.values()) for (const other of people.values()) person.knows.add(other)
  return { people }
}

describe('the lines of a plain state', () => {
  it('the lines are one for each field, and for each record of a top-level collection or of a Map in one', () => {
    const state = {
      total: 3,
      shop: { orders: new Map([[7, { items: ['tea'] }]]), owner: { name: 'Ada' } },
      queue: ['b', 'a'],
      tags: new Set(['x']),
      empty: new Map(),
    }
    expect(rowsOf(state)).toEqual([
      [['empty'], 'Map'],
      [['queue'], 'Array'],
      [['shop'], 'Object'],
      [['tags'], 'Set'],
      [['total'], 3],
      [['queue', 0], 'b'],
      [['queue', 1], 'a'],
      [['shop', 'orders'], 'Map'],
      [['shop', 'owner'], { name: 'Ada' }],
      [['tags', 'x'], true],
      [['shop', 'orders', 7], { items: ['tea'] }],
    ])
  })

  it('differ only in the changed record of a deeply nested large object, even if another object was equal to it', () => {
    const records = (): Record<string, number> => Object.fromEntries(range(500).map((at) => [`key${at}`, at]))
    const before = { a: { b: { draft: records(), saved: records() } } }
    const after = { a: { b: { draft: { ...records(), key7: -1 }, saved: records() } } }
    expect(onlyIn(after, before)).toEqual(['{"state":"main","path":["a","b","draft","key7"],"value":-1}'])
  })

  it('depend on neither insertion order, the class of bytes, nor sharing', () => {
    const build = (isOther: boolean): object => {
      const ordered = <T>(items: T[]): T[] => (isOther ? items.reverse() : items)
      const large = (): object => Object.fromEntries(ordered([...Object.entries({ text: LONG, more: [LONG] })]))
      const shared = large()
      const entries = (): [unknown, unknown][] =>
        ordered([
          [1, isOther ? Buffer.of(1) : Uint8Array.of(1)],
          ['1', new Set(ordered([2, 'b', { c: 1 }]))],
          [{ same: 1 }, Object.fromEntries(ordered([...Object.entries({ x: 1, y: 2 })]))],
          [{ same: 1 }, 'other'],
        ])
      const fields = {
        map: new Map(entries()),
        inline: [new Map(entries())],
        largeKeys: new Map(ordered(range(3)).map((at) => [{ text: LONG, at: at % 2 }, at])),
        copies: range(10).map(() => (isOther ? shared : large())),
      }
      return Object.fromEntries(ordered(Object.entries(fields)))
    }
    expect(linesOf(build(true))).toEqual(linesOf(build(false)))
  })

  it.each([
    ['a field', (value: unknown) => ({ value })],
    ['part of a record', (value: unknown) => ({ list: [[value]] })],
    ['a key', (value: unknown) => ({ map: new Map([[[value], 1]]) })],
    ['part of a large key', (value: unknown) => ({ set: new Set([[LONG, value]]) })],
    ['part of a late copy', (value: unknown) => ({ list: [...range(9).map(() => [LONG, null]), [LONG, value]] })],
  ])('the lines are valid JSON, and tell apart what JSON confuses, as %s', (_, stateWith) => {
    const cycle: unknown[] = []
    cycle.push(cycle)
    const values = [
      undefined,
      null,
      Number.NaN,
      Infinity,
      -Infinity,
      0,
      -0,
      1,
      '1',
      1n,
      true,
      '\ud800',
      '\ud801',
      '\ufffd',
      new Date(0),
      new Date(0).toJSON(),
      new Date(Number.NaN),
      Uint8Array.of(1),
      'AQ==',
      [1],
      { 0: 1 },
      {},
      [],
      new Map(),
      new Set(),
      new Set([1]),
      new Map([[1, true]]),
      new Map([['1', true]]),
      { 1: true },
      [undefined],
      new Array(1),
      new Array(2),
      Object.assign([1], { x: 1 }),
      [1, 2],
      [2, 1],
      { a: undefined },
      { $undefined: true },
      { $bigint: '1' },
      { $Object: { $bigint: '1' } },
      JSON.parse('{"__proto__":1}'),
      cycle,
      [cycle],
      new Set([{}]),
      new Set([{}, {}]),
      new Uint8Array(2_000),
      new Uint8Array(2_001),
    ]
    const outputs = values.map((value) => JSON.stringify(linesOf(stateWith(value)).map((line) => JSON.parse(line))))
    expect(new Set(outputs).size).toBe(values.length)
  })

  it('give different paths to keys with equal contents', () => {
    expect(rowsOf({ set: new Set([[], []]) })).toEqual([
      [['set'], 'Set'],
      [['set', []], true],
      [['set', { $duplicate: [1, []] }], true],
    ])
  })

  it('refer to the state itself by the empty path', () => {
    const state: Record<string, unknown> = {}
    state['self'] = state
    expect(rowsOf(state)).toEqual([[['self'], { $ref: [] }]])
  })

  it('show records that refer to each other in their own Map, whatever their order', () => {
    const changed = friends(['c', 'b', 'a'])
    changed.people.get('b')!.cents = 5
    expect(onlyIn(changed, friends(['a', 'b', 'c']))).toEqual([
      '{"state":"main","path":["people","b","cents"],"value":5}',
    ])
    expect(rowsOf(changed)).toContainEqual([['people', 'a', 'knows', { $ref: ['people', 'b'] }], true])
  })

  it('stay short for objects that are shared along 2 ** 100 paths, and for shared bytes', { tags: 'slow' }, () => {
    let tree: unknown = 1
    for (const _ of range(100)) tree = [tree, tree]
    const bytes = new Uint8Array(100_000)
    expect(linesOf({ tree }).join().length).toBeLessThan(500_000)
    expect(linesOf({ list: range(1_000).map(() => bytes) }).join().length).toBeLessThan(1_000_000)
  })

  it('stay short for a chain that is deeper than the stack, and show a change at its end', { tags: 'slow' }, () => {
    const chain = (last: string): object => range(15_000).reduce<object>((next) => ({ next }), { last })
    const lines = linesOf(chain('end'))
    expect(lines.join().length).toBeLessThan(15_000 * 300)
    expect(lines.filter((line) => line.includes('"last":"end"'))).toHaveLength(1)
  })
})
