// Makes the same seeded random calls on classic-level and on a ReplicatedLevel, and compares their results, errors,
// events and hook calls.
//
// These are all the explained differences, each with what the comparison does about it.
// By design:
// - A ReplicatedLevel stores only buffers. So encoded data is a Buffer where classic-level may have a string: an event's
//   `encodedKey` and `encodedValue`, and what a parent's hooks and events get from a sublevel. It is compared as bytes.
// - For the same reason, bytes that aren't UTF-8 survive a write with the encoding `utf8`, while classic-level replaces
//   them. Text encodings are given only text.
// - `getSync` needs `consistency: 'local'`. It is called only then.
// - classic-level has no `update` or `transact`. It gets the reads and writes that they stand for.
// Undefined on both sides:
// - How many entries `nextv` returns. It is repeated until it has returned them all.
// - The order of calls that are in flight together. Only writes of different keys overlap, and a write that follows the
//   creation of an iterator or snapshot.
// - How long `open` takes. Only calls that wait for it are made in the meantime.
// Faults of classic-level that a ReplicatedLevel doesn't have:
// - A sublevel's chained batch keeps the caller's values until `write`, and `get` and `has` read their key later, on
//   another thread. Those buffers aren't reused.
// - A `seek` outside the range of an empty database aborts the process. The database always keeps a key.
// - An iterator that is created on a closed snapshot reads freed memory. None is created.
// - `clear` leaves the empty key if no other key is in the range. That key is deleted after each `clear`.
// - Entries that were never returned count toward `limit`: those that can't be decoded, and those that were read ahead
//   before a `seek`. An iterator is closed after an error, and one with a limit seeks only before its first entry.
import { inspect, isDeepStrictEqual } from 'node:util'
import { type Encodings, LEVELS, type Loose, Side } from './level-comparison-side.js'
import { SeededRandom } from './seeded-random.js'

/** A call, which must use no randomness, because it is made once on each side. */
type Call = (side: Side) => unknown

const REVERSED = {
  name: 'reversed',
  format: 'view',
  encode: (data: Uint8Array) => Uint8Array.from(data).reverse(),
  decode: (data: Uint8Array) => Uint8Array.from(data).reverse(),
}
const SHOUTED = {
  name: 'shouted',
  format: 'utf8',
  encode: (text: string) => `${text}!`,
  decode: (text: string) => text.slice(0, -1),
}
const ENCODINGS = ['utf8', 'json', 'buffer', 'view', 'hex', 'base64', REVERSED, SHOUTED]
const TEXTS = ['', 'a', 'b', 'ab', 'é', '😀', '\0', '!', '!one!', '!one!a', '!one"', '~']
const BYTES = [0, 1, 0x21, 0x61, 0x80, 0xff]
const INVALID = [undefined, null]

/** Number of iterators, of snapshots and of chained batches that can be open together. */
const SLOTS = 3

export interface Comparison {
  readonly seed: number
  readonly callCount: number
  /** Each creates an empty database with the given encodings. */
  readonly classic: (encodings: Encodings) => Loose
  readonly replicated: (encodings: Encodings) => Loose
  /** Runs between two calls. */
  readonly between?: (call: number) => unknown
}

/**
 * Runs a comparison, and closes both databases.
 * @returns how often each call succeeded, by its name, and how often each error occurred, by its code
 * @throws Error at the first difference, with the seed and the last calls
 */
export async function compareLevels(comparison: Comparison): Promise<Map<string, number>> {
  const { seed, callCount, classic, replicated, between } = comparison
  const calls = new RandomCalls(new SeededRandom(seed))
  const sides = [classic, replicated].map((open) => new Side(open(calls.encodings[0]!), calls.encodings))
  const counts = new Map<string, number>()
  const history: unknown[] = []
  try {
    await Promise.all(sides.flatMap((side) => [side.keepKey(), ...side.levels.map((level) => level.open())]))
    for (let number = 0; number <= callCount; number += 1) {
      const [description, call] = number === callCount ? calls.readAll() : calls.next(sides[1]!)
      if (history.push(description) > 12) history.shift()
      const [expected, found] = await Promise.all(sides.map((side) => outcomeOf(call, side)))
      if (!isDeepStrictEqual(found, expected)) {
        const details = inspect({ history, classic: expected, replicated: found }, { depth: 8, breakLength: 160 })
        throw new Error(`call ${number} of seed ${seed} differs: ${details}`)
      }
      const name = found!.error ?? description[0]
      counts.set(name, (counts.get(name) ?? 0) + 1)
      await between?.(number)
    }
  } finally {
    await Promise.all(sides.map(({ levels }) => levels[0].close()))
  }
  return counts
}

type Described = [description: [name: string, ...details: unknown[]], call: Call]

class RandomCalls {
  readonly encodings: readonly Encodings[]
  readonly #random: SeededRandom
  /** For each slot: the key encoding of its iterator, and the level of its chained batch. */
  readonly #iteratorKeys: unknown[] = []
  readonly #batchLevels: number[] = []
  readonly #closed = new Set<number>()

  constructor(random: SeededRandom) {
    this.#random = random
    this.encodings = LEVELS.map(() => ({
      keyEncoding: random.of(...ENCODINGS),
      valueEncoding: random.of(...ENCODINGS),
    }))
  }

  next(replicated: Side): Described {
    const random = this.#random
    const at = random.below(LEVELS.length)
    if (this.#closed.size > 0 && random.oneIn(4)) return this.#reopen()
    if (random.oneIn(150)) return this.#close(at)
    if (random.oneIn(40)) return this.#clear(at)
    if (random.oneIn(40)) return this.#toggleHook(at)
    if (random.oneIn(30)) return this.#invalid(at)
    if (random.oneIn(20)) return this.#snapshot(at)
    const read = () => this.#read(at, replicated.levels[0].supports.getSync)
    const write = () => this.#write(at)
    const iterate = () => this.#iterate(at)
    const chain = () => this.#chain(at)
    return random.of(read, read, write, write, iterate, iterate, iterate, chain, chain, () => this.#modify(at))()
  }

  readAll(): Described {
    const readAll = async ({ levels: [db] }: Side) => {
      await db.open()
      return db.iterator({ keyEncoding: 'buffer', valueEncoding: 'buffer' }).all()
    }
    return [['read all'], readAll]
  }

  #read(at: number, hasGetSync: boolean): Described {
    const method = this.#random.of('get', 'getMany', 'has', 'hasMany', hasGetSync ? 'getSync' : 'get')
    const { options, key } = this.#encodingsOf(at)
    const keys = this.#some(5, key)
    const one = key()
    const snapshot = this.#snapshotSlot()
    const call: Call = async (side) => {
      const given = method.endsWith('Many') ? keys.map((each) => side.lend(each)) : one
      const result = await side.reuseBuffers(side.levels[at][method](given, withSnapshot(options, side, snapshot)))
      return received(result)
    }
    return [[method, at, keys, one, options, snapshot], call]
  }

  #write(at: number): Described {
    const method = this.#random.of('put', 'put', 'del', 'batch', 'batch', 'concurrent puts')
    const { options, key, value } = this.#encodingsOf(at)
    if (method === 'concurrent puts') {
      const entries = ['x', 'y', 'z'].map((name) => [name, value()])
      const call: Call = async ({ levels, seen }) => {
        const given = { ...options, keyEncoding: 'utf8' }
        const results = await Promise.allSettled(entries.map((entry) => levels[at].put(...entry, given)))
        // The order of the events is undefined.
        seen.sort((one, other) => inspect(one, { depth: 5 }).localeCompare(inspect(other, { depth: 5 })))
        return results.map(({ status }) => status)
      }
      return [[method, at, entries, options], call]
    }
    if (method !== 'batch') {
      const data = method === 'put' ? [key(), value()] : [key()]
      const call: Call = (side) =>
        side.reuseBuffers(side.levels[at][method](...data.map((each) => side.lend(each)), options))
      return [[method, at, data, options], call]
    }
    const operations = this.#some(this.#random.oneIn(10) ? 60 : 6, () => this.#operation(at))
    const call: Call = (side) => side.reuseBuffers(side.levels[at].batch(operations.map((each) => lent(each, side))))
    return [[method, at, operations], call]
  }

  #modify(at: number): Described {
    const method = this.#random.of('update', 'transact')
    const { options, key, value } = this.#encodingsOf(at)
    const name = key()
    const next = value()
    const operations = this.#some(3, () => this.#operation(at))
    const isOnRoot = at > 0 && this.#random.flag
    const call: Call = async (side) => {
      const level = side.levels[at]
      const change = (old: unknown) => (side.seen.push(['change', received(old)]), next)
      const prepare = async (snapshot: unknown) => {
        change(await level.get(name, { ...options, snapshot }))
        return operations.map((each) => bound(each, side))
      }
      if (level.update === undefined) {
        if (method === 'transact') return level.batch(await prepare(undefined))
        await level.put(name, change(await level.get(name, options)), options)
        return next
      }
      if (method === 'transact') return level.transact(prepare)
      const [db, given] = isOnRoot ? [side.levels[0], { ...options, sublevel: level }] : [level, options]
      return side.reuseBuffers(db.update(side.lend(name), change, given))
    }
    return [[method, at, name, next, operations, options], call]
  }

  #chain(level: number): Described {
    const slot = this.#random.below(SLOTS)
    const at = this.#batchLevels[slot]
    if (at === undefined || this.#random.oneIn(12)) {
      this.#batchLevels[slot] = level
      const create: Call = async ({ batches, levels }) => {
        await batches[slot]?.close()
        batches[slot] = undefined
        batches[slot] = levels[level].batch()
      }
      return [['chained batch', level, slot], create]
    }
    if (this.#random.oneIn(4)) {
      const method = this.#random.of('write', 'write', 'write', 'clear', 'close')
      // Sometimes keep using a batch that is closed.
      if (method !== 'clear' && !this.#random.oneIn(8)) delete this.#batchLevels[slot]
      return [[`batch.${method}`, slot], async ({ batches }) => void (await batches[slot]?.[method]())]
    }
    const operation = this.#operation(at)
    const add: Call = (side) => {
      const { type, key, value, ...options } = at === 0 ? lent(operation, side) : bound(operation, side)
      const batch = side.batches[slot]
      return side.reuseBuffers(type === 'put' ? batch?.put(key, value, options) : batch?.del(key, options))?.length
    }
    return [[`batch.${operation.type}`, slot, operation], add]
  }

  #iterate(at: number): Described {
    const random = this.#random
    const slot = random.below(SLOTS)
    const keyEncoding = this.#iteratorKeys[slot]
    if (keyEncoding === undefined || random.oneIn(12)) return this.#createIterator(at, slot)
    const method = random.of('next', 'next', 'next', 'nextv', 'nextv', 'seek', 'seek', 'all', 'close', 'two nexts')
    if ((method === 'all' || method === 'close') && !random.oneIn(8)) delete this.#iteratorKeys[slot]
    const size = random.of(1, 2, 5, 20, 1_000)
    const target = this.#data(keyEncoding)
    const call: Call = async (side) => {
      const iterator = side.iterators[slot]
      if (iterator === undefined) return undefined
      if (method === 'seek' && iterator.count > 0 && Number.isFinite(iterator.limit)) return undefined
      if (method === 'seek') return side.reuseBuffers(iterator.seek(side.lend(target)))
      const read = method === 'nextv' ? readFully(iterator, size) : iterator[method === 'two nexts' ? 'next' : method]()
      if (method === 'two nexts') iterator.next().catch(({ code }: Loose) => side.seen.push(code))
      const result = await read.catch((error: unknown) => iterator.close().then(() => Promise.reject(error)))
      return [received(result), iterator.count, iterator.limit]
    }
    return [[method, slot, size, target], call]
  }

  #createIterator(at: number, slot: number): Described {
    const method = this.#random.of('iterator', 'iterator', 'keys', 'values')
    const { options, key } = this.#encodingsOf(at)
    const range = { ...options, ...this.#range(key) }
    if (method === 'iterator' && this.#random.oneIn(6)) range[this.#random.of('keys', 'values')] = false
    const snapshot = this.#snapshotSlot()
    const [written, write] = this.#random.oneIn(4) ? this.#write(at) : []
    this.#iteratorKeys[slot] = range.keyEncoding ?? this.encodings[at]!.keyEncoding
    const call: Call = async (side) => {
      await side.iterators[slot]?.close()
      side.iterators[slot] = undefined
      // `ref` throws if the snapshot is closed.
      if (snapshot !== null) for (const step of ['ref', 'unref']) side.snapshots[snapshot]?.[step]()
      side.iterators[slot] = side.reuseBuffers(side.levels[at][method](withSnapshot(lent(range, side), side, snapshot)))
      return write?.(side)
    }
    return [[method, at, slot, range, snapshot, written], call]
  }

  #snapshot(at: number): Described {
    const slot = this.#random.below(SLOTS)
    if (this.#random.oneIn(5)) return [['snapshot.close', slot], ({ snapshots }) => snapshots[slot]?.close()]
    const [written, write] = this.#random.flag ? this.#write(at) : []
    const call: Call = async (side) => {
      await side.snapshots[slot]?.close()
      side.snapshots[slot] = side.levels[at].snapshot()
      return write?.(side)
    }
    return [['snapshot', at, slot, written], call]
  }

  #clear(at: number): Described {
    const { options, key } = this.#encodingsOf(at)
    const range = { ...options, ...this.#range(key) }
    const snapshot = this.#snapshotSlot()
    const call: Call = async (side) => {
      await side.reuseBuffers(side.levels[at].clear(withSnapshot(lent(range, side), side, snapshot)))
      await side.levels[0].del('', { keyEncoding: 'utf8' })
      await side.keepKey()
    }
    return [['clear', at, range, snapshot], call]
  }

  #toggleHook(at: number): Described {
    const method = this.#random.of('add', 'delete', 'delete')
    return [['hook', method, at], ({ levels, hooks }) => levels[at].hooks.prewrite[method](hooks[at])]
  }

  #invalid(at: number): Described {
    const bad = this.#random.of(...INVALID)
    const utf8 = { keyEncoding: 'utf8', valueEncoding: 'utf8' }
    const [method, ...given] = this.#random.of<[string, ...unknown[]]>(
      [this.#random.of('get', 'has', 'del', 'getMany', 'hasMany', 'batch'), bad],
      [this.#random.of('getMany', 'hasMany'), ['a', bad], utf8],
      ['put', bad, 'a', utf8],
      ['put', 'a', bad, utf8],
      ['put', 'a', 'b', { valueEncoding: 'unknown' }],
      ['put', 1, 2, utf8],
      ['put', 'a', 'b', { ...utf8, sync: true, ownOption: 1 }],
      ['get', 'a', { ...utf8, fillCache: false, ownOption: 1 }],
      [
        'batch',
        [
          { type: 'put', key: 'a', value: 'b' },
          { type: 'put', key: 'b', value: bad },
        ],
        utf8,
      ],
      ['batch', [{ type: 'merge', key: 'a' }], utf8],
      ['batch', [bad]],
      ['clear', { keyEncoding: 'unknown' }],
      ['clear', { ...utf8, gt: bad, limit: 1 }],
      ['sublevel', ' '],
    )
    return [['invalid', at, method, given], ({ levels }) => levels[at][method](...given)]
  }

  #close(at: number): Described {
    this.#closed.add(at)
    const call: Call = async ({ levels, seen }) => {
      await levels[at].close()
      // Sublevels close concurrently.
      seen.sort()
      return levels.map(({ status }) => status)
    }
    return [['close', at], call]
  }

  /** Reopens the database and its sublevels, and reads while the database is still opening. */
  #reopen(): Described {
    this.#closed.clear()
    const call: Call = async ({ levels: [db, ...sublevels] }) => {
      const binary = { keyEncoding: 'buffer', valueEncoding: 'buffer' }
      const [, ...read] = await Promise.all([db.open(), db.get('a', binary), db.keys({ ...binary, limit: 5 }).all()])
      for (const sublevel of sublevels) await sublevel.open()
      return received(read)
    }
    return [['open'], call]
  }

  /** Returns an operation of a batch on the level `at`. It may name the position of another sublevel. */
  #operation(at: number): Loose {
    const type = this.#random.of('put', 'put', 'put', 'del')
    const sublevel = this.#random.oneIn(4) ? 1 + this.#random.below(LEVELS.length - 1) : undefined
    const { options, key, value } = this.#encodingsOf(sublevel ?? at)
    return { type, key: key(), ...(type === 'put' && { value: value() }), sublevel, ...options }
  }

  #range(key: () => unknown): Loose {
    const range: Loose = { reverse: this.#random.flag }
    for (const bound of ['gt', 'gte', 'lt', 'lte']) if (this.#random.oneIn(5)) range[bound] = key()
    if (this.#random.oneIn(3)) range.limit = this.#random.of(0, 1, 2, 17, -1, 1.5, Number.POSITIVE_INFINITY)
    return range
  }

  /** Picks the encodings of a call: usually the level's. */
  #encodingsOf(at: number): { options: Encodings | undefined; key: () => unknown; value: () => unknown } {
    const random = this.#random
    const options = random.oneIn(4)
      ? { keyEncoding: random.of(...ENCODINGS), valueEncoding: random.of(...ENCODINGS) }
      : undefined
    const { keyEncoding, valueEncoding } = options ?? this.encodings[at]!
    const value = () => this.#data(valueEncoding, random.oneIn(30) ? random.of(100, 5_000) : 1)
    return { options, key: () => this.#data(keyEncoding), value }
  }

  #data(encoding: unknown, repeats = 1): unknown {
    const text = this.#random.of(...TEXTS).repeat(repeats)
    if (encoding === 'utf8' || encoding === SHOUTED) return text
    if (encoding === 'json') return this.#random.of<unknown>(text, [text], { text }, 0, false)
    const pattern = Buffer.from(this.#some(3, () => this.#random.of(...BYTES)))
    const bytes = Buffer.concat(Array(repeats).fill(pattern))
    if (encoding === 'hex' || encoding === 'base64') return bytes.toString(encoding)
    return this.#random.flag ? bytes : Uint8Array.from(bytes)
  }

  #snapshotSlot(): number | null {
    return this.#random.oneIn(4) ? this.#random.below(SLOTS) : null
  }

  #some<T>(limit: number, create: () => T): T[] {
    return Array.from({ length: this.#random.below(limit) }, create)
  }
}

async function outcomeOf(call: Call, side: Side): Promise<{ result?: unknown; error?: string; seen: unknown[] }> {
  try {
    const result = await call(side)
    return { result, seen: side.seen.splice(0) }
  } catch (error: any) {
    return { error: error.code ?? error.name, seen: side.seen.splice(0) }
  } finally {
    side.reuseBuffers(null)
  }
}

/** Describes a result, including the size of each buffer's memory. Then overwrites the buffers, as their owner may. */
function received(result: unknown): unknown {
  if (Array.isArray(result)) return result.map(received)
  if (!(result instanceof Uint8Array)) return result
  const description = [result.constructor.name, Buffer.from(result).toString('hex'), result.buffer.byteLength]
  result.fill(0x55)
  return description
}

async function readFully(iterator: Loose, size: number): Promise<unknown[]> {
  const items: unknown[] = []
  for (let more = [null]; items.length < size && more.length > 0; items.push(...more)) {
    more = await iterator.nextv(size - items.length)
  }
  return items
}

/** Replaces the position of an operation's sublevel with that sublevel. */
function bound(operation: Loose, { levels }: Side): Loose {
  return operation.sublevel === undefined ? operation : { ...operation, sublevel: levels[operation.sublevel] }
}

function lent(operationOrRange: Loose, side: Side): Loose {
  return Object.fromEntries(
    Object.entries(bound(operationOrRange, side)).map(([name, data]) => [name, side.lend(data)]),
  )
}

function withSnapshot(options: Loose, { snapshots }: Side, slot: number | null): Loose {
  return slot === null ? options : { ...options, snapshot: snapshots[slot] }
}
