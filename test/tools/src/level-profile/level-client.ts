// One client of the `level` profile. It makes one call at a time, with two exceptions: a slow iterator stays open
// during later calls, and the check of call order makes two calls concurrently.
import type { WriteCondition } from '../../../../dist/abstract-level/index.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { hasCode } from '../../../../dist/base/values.js'
import type { Keyspace } from './keyspace.js'
import type { Call } from './level-ledger.js'
import type { Edit, Entry, KeyRange, OwnCommand, Pair } from './level-model.js'
import type { LevelProcess } from './level-process.js'
import { RandomEdits } from './random-edits.js'

const ACTIONS = [
  'get',
  'get',
  'put',
  'del',
  'batch',
  'batch',
  'swap',
  'update',
  'transact',
  'transact',
  'clear',
  'keys',
  'range',
  'range',
  'command',
  'overtake',
] as const

/** The size of an iterator's first page, in entries. */
const FIRST_PAGE_ENTRIES = 16

type Operation =
  | { type: 'put'; key: string; value: string; ttlMs?: number | undefined }
  | { type: 'del'; key: string; value?: never; ttlMs?: never }

/** Records one attempt of `update` or `transact`: what it read, and what it is about to write. */
type OnAttempt = (read: readonly Pair[], writes: readonly Edit[]) => void

interface ClientOptions {
  /** The client's number, which is unique in the run. */
  readonly number: number
  readonly space: Keyspace
  readonly random: SimulationRandom
}

export class LevelClient {
  readonly #process: LevelProcess
  readonly #number: number
  readonly #space: Keyspace
  readonly #random: SimulationRandom
  readonly #edits: RandomEdits

  constructor(process: LevelProcess, { number, space, random }: ClientOptions) {
    this.#process = process
    this.#number = number
    this.#space = space
    this.#random = random
    this.#edits = new RandomEdits(process.context.settings, { number, keys: space.keys, random })
  }

  /** Makes random calls until `isOver`, and then writes and reads until both succeed. */
  async run(isOver: () => boolean): Promise<void> {
    const { thinkMs, unitMs } = this.#process.context.settings
    // A sublevel opens after its database, and abstract-level defers its calls past those of the database until then.
    await this.#space.level.open({ passive: true })
    while (!isOver()) {
      await this.#process.pause(this.#random.between(0, thinkMs))
      await this.#act(this.#random.pick(ACTIONS))
    }
    while ((await this.#write([[this.#edits.key(), this.#edits.value(0)]])) === undefined) {
      await this.#process.pause(unitMs)
    }
    while ((await this.#read([this.#edits.key()])) === undefined) await this.#process.pause(unitMs)
  }

  /**
   * Opens an iterator, and resolves once later writes can no longer affect its results. A background task reads the
   * remaining entries.
   * @param pauseTimeouts - the longest pause of that task, in election timeouts
   */
  iterate(range: KeyRange, pauseTimeouts: number): Promise<void> {
    const { prefix } = this.#space
    const pauseMs = pauseTimeouts * this.#process.context.settings.unitMs
    return new Promise((resolve) =>
      this.#process.spawn(() => this.#readRange({ ...range, prefix }, pauseMs, resolve).finally(resolve)),
    )
  }

  #act(action: (typeof ACTIONS)[number]): Promise<unknown> {
    switch (action) {
      case 'get':
        return this.#read(this.#edits.keys())
      case 'put':
        return this.#write([this.#edits.put()])
      case 'del':
        return this.#write([[this.#edits.key(), null]])
      case 'batch':
        return this.#write(this.#edits.batch())
      case 'swap':
        return this.#writeIfUnchanged()
      case 'update':
        return this.#update()
      case 'transact':
        return this.#transact()
      case 'clear':
        return this.#clear()
      case 'keys':
        return this.#listKeys()
      case 'range':
        return this.iterate(this.#range(), this.#random.pick([0, 0.5, 3]))
      case 'command':
        return this.#command()
      case 'overtake':
        return this.#readThenWrite()
    }
  }

  #read(keys: string[], options = {}): Promise<Pair[] | undefined> {
    const input = { type: 'read', database: this.#space.database, keys } as const
    return this.#process.call(this.#number, input, () => this.#get(keys, options))
  }

  async #get(keys: readonly string[], options: object): Promise<Pair[]> {
    const { level, local } = this.#space
    const [only] = keys as [string]
    const values =
      keys.length === 1 ? [await level.get(local(only), options)] : await level.getMany(keys.map(local), options)
    return keys.map((key, at): Pair => [key, values[at] ?? null])
  }

  #write(
    writes: readonly Edit[],
    conditions: readonly Pair[] = [],
    options: WriteCondition = {},
  ): Promise<boolean | undefined> {
    const { level, database } = this.#space
    const send = (): Promise<void> => {
      const operations = this.#operationsOf(writes)
      if (operations.length > 1) return level.batch(operations, options)
      const [{ type, key, value, ttlMs }] = operations as [Operation]
      return type === 'del' ? level.del(key, options) : level.put(key, value, { ...options, ttlMs })
    }
    const onError = (error: unknown): boolean => {
      if (hasCode(error, 'LEVEL_CONFLICT')) return false
      throw error
    }
    const input = { type: 'write', database, conditions, writes } as const
    return this.#process.call(this.#number, input, () => send().then(() => true, onError))
  }

  #update(): Promise<void> {
    const { level, local } = this.#space
    const key = this.#edits.key()
    const ttlMs = this.#edits.ttlMs()
    return this.#retrying('update', (onAttempt) => {
      const change = (old: string | undefined): string => {
        const value = this.#edits.value()
        onAttempt([[key, old ?? null]], [[key, value, ttlMs ?? 'kept']])
        return value
      }
      return level.update<string, string>(local(key), change, ttlMs === undefined ? {} : { ttlMs })
    })
  }

  #transact(): Promise<void> {
    return this.#retrying('transact', (onAttempt) =>
      this.#space.level.transact(async (snapshot) => {
        const read = await this.#get(this.#edits.keys(), { snapshot })
        await this.#process.pause(this.#random.between(0, this.#process.context.settings.thinkMs / 2))
        const writes = this.#edits.batch()
        onAttempt(read, writes)
        return this.#operationsOf(writes)
      }),
    )
  }

  /**
   * Records each attempt as a read and a conditional write. The model applies that write only if the keys still have
   * the values that were read, so agreeing with the model means being serializable.
   */
  async #retrying(name: string, run: (onAttempt: OnAttempt) => Promise<unknown>): Promise<void> {
    const process = this.#process
    const { database } = this.#space
    const { ledger } = process.context
    const first = ledger.observedIndex
    let attempt: Call | undefined
    const onAttempt: OnAttempt = (conditions, writes) => {
      if (attempt !== undefined) {
        process.end(this.#number, attempt, 'ok', false)
        process.count(`${name}.retried`)
      }
      const read = ledger.begin({ type: 'read', database, keys: conditions.map(([key]) => key) }, null, first)
      process.end(this.#number, read, 'ok', conditions)
      attempt = ledger.begin({ type: 'write', database, conditions, writes })
    }
    const outcome = await run(onAttempt).then(
      () => 'ok' as const,
      (error: unknown) => (hasCode(error, 'LEVEL_CONFLICT') ? 'rejected' : process.outcomeOf(error)),
    )
    if (attempt !== undefined) process.end(this.#number, attempt, outcome, outcome === 'ok' || undefined)
    process.count(`${name}.${outcome}`)
  }

  #listKeys(): Promise<unknown> {
    const space = this.#space
    const range = this.#range()
    return this.#process.call(this.#number, { type: 'keys', database: space.database, range }, async () => {
      const keys = await space.level.keys(space.localRange(range)).all()
      return keys.map((key): Pair => [space.prefix + key, null])
    })
  }

  #clear(): Promise<unknown> {
    const space = this.#space
    const range = this.#range()
    const input = { type: 'clear', database: space.database, range } as const
    return this.#process.call(this.#number, input, () => space.level.clear(space.localRange(range)).then(() => true))
  }

  async #writeIfUnchanged(): Promise<void> {
    const snapshot = this.#space.level.snapshot({ track: true })
    const read = await this.#read(this.#edits.keys(), { snapshot })
    if (read !== undefined) {
      await this.#process.pause(this.#random.between(0, this.#process.context.settings.thinkMs / 2))
      const held = await this.#write(this.#edits.batch(), read, { ifUnchanged: snapshot })
      if (held !== undefined) this.#process.count(held ? 'conditionHeld' : 'conflict')
    }
    await snapshot.close()
  }

  /**
   * Checks abstract-level's guarantee that a read doesn't return the value of a later write on the same database
   * object, even if the read isn't awaited.
   */
  async #readThenWrite(): Promise<void> {
    const [key, value] = this.#edits.put(0)
    const [read] = await Promise.all([this.#read([key]), this.#write([[key, value]])])
    if (read?.[0]?.[1] === value) this.#process.fail('call-order', `a read saw the later write of ${value}`)
  }

  async #readRange(range: KeyRange, pauseMs: number, onStarted: () => void): Promise<void> {
    const process = this.#process
    const random = this.#random
    const machine = process.incarnation.stateMachine
    const { level, database, prefix } = this.#space
    const iterator = level.iterator(this.#space.localRange(range))
    await process.call(this.#number, { type: 'range', database, range }, async (onPinned) => {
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
      return entries.map(([key, value]): Entry => [prefix + key, value])
    })
    await iterator.close()
  }

  #command(): Promise<unknown> {
    const { incarnation, context } = this.#process
    const [key, value] = this.#edits.put(0)
    // A command knows no sublevels.
    const { prefix: _, ...bounds } = this.#range()
    const range = this.#random.chance(0.5) ? { ...bounds, limit: this.#random.integer(1, 4) } : null
    const command: OwnCommand = { type: 'command', database: this.#space.database, key, value, range }
    return this.#process.call(this.#number, command, async () => {
      const { result } = await incarnation.node.propose(command, { timeoutMs: context.settings.timeoutMs })
      return result as Pair[]
    })
  }

  #range(): KeyRange {
    const random = this.#random
    const limit = random.pick([{}, {}, { limit: random.integer(1, 20) }])
    return { ...this.#space.drawRange(random), ...limit, reverse: random.chance(0.5) }
  }

  #operationsOf(writes: readonly Edit[]): Operation[] {
    return writes.map(([stored, value, ttlMs]) => {
      const key = this.#space.local(stored)
      return (value === null ? { type: 'del', key } : { type: 'put', key, value, ttlMs }) as Operation
    })
  }
}
