// One client of the `level` profile. It makes one call at a time, with two exceptions: a slow iterator stays open
// during later calls, and the check of call order makes two calls concurrently.
import type { ReplicatedLevel, WriteCondition } from '../../../../dist/abstract-level/index.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { hasCode } from '../../../../dist/values.js'
import type { Entry, KeyRange, OwnCommand, Pair } from './level-model.js'
import type { LevelProcess } from './level-process.js'

const ACTIONS = [
  'get',
  'get',
  'put',
  'del',
  'batch',
  'batch',
  'swap',
  'swap',
  'range',
  'range',
  'command',
  'overtake',
] as const

/** The size of an iterator's first page, in entries. */
const FIRST_PAGE_ENTRIES = 16

interface ClientOptions {
  /** The client's number, which is unique in the run. */
  readonly number: number
  readonly database: string
  readonly random: SimulationRandom
}

export class LevelClient {
  readonly #process: LevelProcess
  readonly #number: number
  readonly #database: string
  readonly #db: ReplicatedLevel
  readonly #random: SimulationRandom
  #valueCount = 0

  constructor(process: LevelProcess, { number, database, random }: ClientOptions) {
    this.#process = process
    this.#number = number
    this.#database = database
    this.#db = process.databases.get(database) as ReplicatedLevel
    this.#random = random
  }

  /** Makes random calls until `isOver`, and then writes and reads until both succeed. */
  async run(isOver: () => boolean): Promise<void> {
    const { thinkMs, unitMs } = this.#process.context.settings
    while (!isOver()) {
      await this.#process.pause(this.#random.between(0, thinkMs))
      await this.#act(this.#random.pick(ACTIONS))
    }
    while ((await this.#write([this.#put()])) === undefined) await this.#process.pause(unitMs)
    while ((await this.#read([this.#key()])) === undefined) await this.#process.pause(unitMs)
  }

  /**
   * Opens an iterator, and resolves once later writes can no longer affect its results. A background task reads the
   * remaining entries.
   * @param pauseTimeouts - the longest pause of that task, in election timeouts
   */
  iterate(range: KeyRange, pauseTimeouts: number): Promise<void> {
    const pauseMs = pauseTimeouts * this.#process.context.settings.unitMs
    return new Promise((resolve) =>
      this.#process.spawn(() => this.#readRange(range, pauseMs, resolve).finally(resolve)),
    )
  }

  #act(action: (typeof ACTIONS)[number]): Promise<unknown> {
    switch (action) {
      case 'get':
        return this.#read(this.#keys())
      case 'put':
        return this.#write([this.#put()])
      case 'del':
        return this.#write([[this.#key(), null]])
      case 'batch':
        return this.#write(this.#batch())
      case 'swap':
        return this.#writeIfUnchanged()
      case 'range':
        return this.iterate(this.#range(), this.#random.pick([0, 0.5, 3]))
      case 'command':
        return this.#command()
      case 'overtake':
        return this.#readThenWrite()
    }
  }

  #read(keys: string[], options = {}): Promise<Pair[] | undefined> {
    return this.#process.call(this.#number, { type: 'read', database: this.#database, keys }, async () => {
      const db = this.#db
      const values = keys.length === 1 ? [await db.get(keys[0] as string, options)] : await db.getMany(keys, options)
      return keys.map((key, at): Pair => [key, values[at] ?? null])
    })
  }

  #write(
    writes: readonly Pair[],
    conditions: readonly Pair[] = [],
    options: WriteCondition = {},
  ): Promise<boolean | undefined> {
    const send = (): Promise<void> => {
      const [[key, value]] = writes as [Pair]
      if (writes.length > 1) return this.#db.batch(writes.map(operationOf), options)
      return value === null ? this.#db.del(key, options) : this.#db.put(key, value, options)
    }
    const onError = (error: unknown): boolean => {
      if (hasCode(error, 'LEVEL_CONFLICT')) return false
      throw error
    }
    const input = { type: 'write', database: this.#database, conditions, writes } as const
    return this.#process.call(this.#number, input, () => send().then(() => true, onError))
  }

  async #writeIfUnchanged(): Promise<void> {
    const snapshot = this.#db.snapshot({ track: true })
    const read = await this.#read(this.#keys(), { snapshot })
    if (read !== undefined) {
      await this.#process.pause(this.#random.between(0, this.#process.context.settings.thinkMs / 2))
      const held = await this.#write(this.#batch(), read, { ifUnchanged: snapshot })
      if (held !== undefined) this.#process.count(held ? 'conditionHeld' : 'conflict')
    }
    await snapshot.close()
  }

  /**
   * Checks abstract-level's guarantee that a read doesn't return the value of a later write on the same database
   * object, even if the read isn't awaited.
   */
  async #readThenWrite(): Promise<void> {
    const [key, value] = this.#put()
    const [read] = await Promise.all([this.#read([key]), this.#write([[key, value]])])
    if (read?.[0]?.[1] === value) this.#process.fail('call-order', `a read saw the later write of ${value}`)
  }

  async #readRange(range: KeyRange, pauseMs: number, onStarted: () => void): Promise<void> {
    const [process, random] = [this.#process, this.#random]
    const machine = process.incarnation.stateMachine
    const iterator = this.#db.iterator(range)
    await process.call(this.#number, { type: 'range', database: this.#database, range }, async (onPinned) => {
      const entries: Entry[] = await iterator.nextv(1)
      onPinned()
      onStarted()
      const { commitCount, restoreCount } = machine
      // Seeking drops the entries that the iterator read ahead, so that the rest is read only after this client's
      // pause, when the state has changed under the iterator.
      const rereads = entries.length > 0 && range.limit === undefined && random.chance(0.8)
      if (rereads) iterator.seek((entries.pop() as Entry)[0])
      await process.pause(random.between(pauseMs / 2, pauseMs))
      const readsLate = (): void => {
        if (machine.commitCount > commitCount) process.count('iterator.spansCommit')
        if (machine.restoreCount > restoreCount) process.count('iterator.spansRestore')
      }
      if (rereads) readsLate()
      for await (const entry of iterator) {
        if (entries.push(entry) !== FIRST_PAGE_ENTRIES) continue
        await process.pause(random.between(0, pauseMs))
        readsLate()
      }
      if (entries.length > FIRST_PAGE_ENTRIES) process.count('iterator.severalPages')
      if (entries.length > 1) process.count(range.reverse === true ? 'iterator.reverse' : 'iterator.forward')
      return entries
    })
    await iterator.close()
  }

  #command(): Promise<unknown> {
    const { incarnation, context } = this.#process
    const [key, value] = this.#put()
    const range = this.#random.chance(0.5) ? { ...this.#range(), limit: this.#random.integer(1, 4) } : null
    const command: OwnCommand = { type: 'command', database: this.#database, key, value, range }
    return this.#process.call(this.#number, command, async () => {
      const { result } = await incarnation.node.propose(command, { timeoutMs: context.settings.timeoutMs })
      return result as Pair[]
    })
  }

  #key(): string {
    return this.#random.pick(this.#process.context.settings.keys)
  }

  #keys(): string[] {
    return Array.from({ length: this.#random.pick([1, 1, 3]) }, () => this.#key())
  }

  /**
   * Returns a random key with a value that is unique in the run. Some values are long, because a condition compares
   * long values by their hash.
   */
  #put(): Entry {
    this.#valueCount += 1
    return [this.#key(), `${this.#number}.${this.#valueCount}`.padEnd(this.#random.pick([0, 0, 40]), '-')]
  }

  /** Returns a random batch. The batch begins with a put, whose unique value identifies the batch. */
  #batch(): readonly Pair[] {
    const length = this.#random.integer(0, Math.ceil(this.#process.context.settings.keys.length / 3))
    const more = Array.from({ length }, (): Pair => (this.#random.chance(0.25) ? [this.#key(), null] : this.#put()))
    return [this.#put(), ...more]
  }

  #range(): KeyRange {
    const random = this.#random
    const [low, high] = [this.#key(), this.#key()].sort() as [string, string]
    return {
      ...random.pick([{}, {}, { gt: low }, { gte: low }]),
      ...random.pick([{}, {}, { lt: high }, { lte: high }]),
      ...random.pick([{}, {}, { limit: random.integer(1, 20) }]),
      reverse: random.chance(0.5),
    }
  }
}

function operationOf([key, value]: Pair): { type: 'put'; key: string; value: string } | { type: 'del'; key: string } {
  return value === null ? { type: 'del', key } : { type: 'put', key, value }
}
