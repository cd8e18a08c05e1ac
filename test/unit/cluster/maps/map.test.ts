// Replicated maps on three nodes: every process reads what the others write, and returned values are immutable.
import { describe, expect, it } from 'vitest'
import { MapProcesses } from '../../../support/map-processes.js'

async function three<V = unknown>(name = 'settings') {
  const processes = await new MapProcesses(['a', 'b', 'c']).startAll()
  const [a, b, c] = processes.map(({ maps }) => maps.map<V>(name))
  const sync = async (): Promise<void> => {
    await Promise.all(processes.map(({ node }) => node.read(() => undefined)))
  }
  if (a === undefined || b === undefined || c === undefined) throw new Error('there are three')
  return { a, b, c, sync }
}

describe('a replicated map', () => {
  it('a replicated map has the same entries and versions in all processes', { tags: 'slow' }, async () => {
    const { a, b, c, sync } = await three()
    expect([a.size, a.get('theme'), a.has('theme'), a.entryOf('theme')]).toEqual([0, undefined, false, undefined])
    const first = await a.set('theme', 'dark')
    expect(a.get('theme')).toBe('dark')
    const second = await b.set('limits', { files: 3, names: ['x'] })
    await sync()
    for (const map of [a, b, c]) {
      expect([...map]).toEqual([
        ['theme', 'dark'],
        ['limits', { files: 3, names: ['x'] }],
      ])
      expect(map.entryOf('limits')).toEqual({ value: { files: 3, names: ['x'] }, version: second })
    }
    expect(second).toBe((first ?? 0) + 1)
    expect(await c.delete('theme')).toBe(true)
    expect(await c.delete('theme')).toBe(false)
    expect([c.size, c.has('theme')]).toEqual([1, false])
  })

  it("map.set and map.delete with the ifVersion option succeed only if the key's current version matches", {
    tags: 'slow',
  }, async () => {
    const { a, b } = await three<number>()
    const first = await a.set('count', 1, { ifVersion: 0 })
    expect(first).not.toBeNull()
    expect(await b.set('count', 2, { ifVersion: 0 })).toBeNull()
    const second = await b.set('count', 2, { ifVersion: first ?? 0 })
    expect(await a.delete('count', { ifVersion: first ?? 0 })).toBe(false)
    expect(a.get('count')).toBe(2)
    expect(await a.delete('count', { ifVersion: second ?? 0 })).toBe(true)
  })

  it('an ephemeral key expires when the process that set it closes', { tags: 'slow' }, async () => {
    const processes = new MapProcesses(['a', 'b', 'c'])
    const [leaver, stayer] = await processes.startAll()
    if (leaver === undefined || stayer === undefined) throw new Error('there are three')
    const map = leaver.maps.map<unknown>('presence')
    await map.set('leaver', 'here', { ephemeral: true })
    await map.set('kept', 1, { ephemeral: true })
    await map.set('kept', 2)
    const seen = stayer.maps.map<unknown>('presence')
    const changes = seen.watch({ from: 0 })
    await leaver.engine.close()
    for await (const change of changes) {
      if (change.type !== 'expire') continue
      expect(change).toEqual({ type: 'expire', key: 'leaver', previous: 'here', version: 4 })
      break
    }
    expect([...seen]).toEqual([['kept', 2]])
  })

  it('concurrent map.update calls from several processes lose no update', { tags: 'slow' }, async () => {
    const { a, b, c, sync } = await three<{ count: number }>()
    const counts = [a, b, c].flatMap((map) =>
      Array.from({ length: 100 }, () => map.update('visits', (seen) => ({ count: (seen?.count ?? 0) + 1 }))),
    )
    const values = await Promise.all(counts)
    expect(values.map(({ count }) => count).sort((one, other) => one - other)).toEqual(counts.map((_, at) => at + 1))
    await sync()
    expect(a.get('visits')).toEqual({ count: 300 })
  })

  // Feature pair: maps, failing task
  it('of several concurrent updates, only those that throw or return an unsupported value are rejected', {
    tags: 'slow',
  }, async () => {
    const { a } = await three<unknown>()
    const results = await Promise.allSettled([
      a.update('list', () => ['first']),
      a.update('list', (list) => {
        ;(list as string[]).push('in place')
        return list
      }),
      a.update('list', (): unknown => () => 'a function'),
      a.update('list', (list) => [...(list as string[]), 'last']),
    ])
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected', 'fulfilled'])
    expect(a.get('list')).toEqual(['first', 'last'])
  })

  it.each([
    ['the size of a value', 1_000_001, 1_048_576],
    ['limits.commandBytes', 5_000, 4_096],
  ])('of several concurrent updates, only the one that exceeds %s is rejected', async (_, length, commandBytes) => {
    const [process] = await new MapProcesses(['a']).startAll()
    process!.node.reconfigure({ limits: { commandBytes } })
    const map = process!.maps.map<string>('texts')
    const append = (text: string) => map.update('text', (value = '') => value + text)
    const results = await Promise.allSettled(['a', 'b', 'x'.repeat(length), 'c'].map(append))
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'fulfilled'])
    expect(map.get('text')).toBe('abc')
  })

  it('map values are copied or frozen, so one caller cannot mutate them for others', { tags: 'slow' }, async () => {
    const { a } = await three<{ deep: { list: number[] }; bytes?: Uint8Array }>()
    const value = { deep: { list: [1] } }
    const written = a.set('frozen', value)
    value.deep.list.push(2)
    await written
    const read = a.get('frozen')
    expect(read).toEqual({ deep: { list: [1] } })
    expect(() => (read?.deep.list as number[]).push(3)).toThrow(TypeError)
    await a.set('bytes', { deep: { list: [] }, bytes: Uint8Array.of(1, 2) })
    a.get('bytes')?.bytes?.fill(9)
    expect(a.get('bytes')?.bytes).toEqual(Uint8Array.of(1, 2))
  })

  it('map.set accepts plain values, and names the offending part of any other value', async () => {
    const { a } = await three<unknown>()
    const plain = {
      text: 'é\u{1f600}',
      none: null,
      yes: true,
      list: [1.5, Number.NaN, Infinity, 2 ** 53],
      bytes: Uint8Array.of(0, 255),
    }
    await a.set('plain', { ...plain, left: undefined })
    expect(a.get('plain')).toStrictEqual(plain)
    const cycle: { self?: unknown } = {}
    cycle.self = cycle
    class Price {}
    const refused: [unknown, RegExp][] = [
      [undefined, /can't hold undefined: delete the key/],
      [{ at: new Date() }, /'at' is a Date: store a number/],
      [new Map(), /the value is a Map/],
      [{ list: [1n] }, /'list\[0\]' is a bigint/],
      [cycle, /nested deeper than 64, or a cycle/],
      [{ price: new Price() }, /'price' is a Price/],
      [() => 1, /the value is a function/],
      [Promise.resolve(1), /the value is a Promise/],
    ]
    for (const [value, text] of refused) {
      await expect(a.set('odd', value)).rejects.toMatchObject({
        code: 'RAFT_INVALID_OPTION',
        message: expect.stringMatching(text),
      })
    }
    expect(a.has('odd')).toBe(false)
  })

  it('a map rejects oversized values and invalid keys and options', { tags: 'slow' }, async () => {
    const { a } = await three<unknown>()
    await expect(a.set('large', 'x'.repeat(1_000_000))).rejects.toMatchObject({ code: 'RAFT_TOO_LARGE' })
    await a.set('just fits', 'x'.repeat(999_000))
    const invalid = [
      a.set('k'.repeat(1_025), 1),
      a.set(7 as never, 1),
      a.set('\ud800', 1),
      a.set('key', 1, { ttlMs: 0 }),
      a.set('key', 1, { ttl: 5 } as never),
      a.set('key', 1, { ifVersion: null as never }),
      a.delete('key', { ifVersion: -1 }),
      a.update('key', 5 as never),
    ]
    for (const call of await Promise.allSettled(invalid)) {
      expect(call).toMatchObject({ status: 'rejected', reason: { code: 'RAFT_INVALID_OPTION' } })
    }
    expect(() => a.watch({ from: -1 })).toThrow(/from is -1/)
    expect(a.size).toBe(1)
  })
})
