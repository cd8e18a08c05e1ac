// `update` and `transact`, for a database and all its sublevels. Both read and write through the public methods of the
// database or sublevel, so that its encodings, hooks and events apply.
import type { AbstractBatchOperation, AbstractLevel } from 'abstract-level'
import { inCurrentContext } from '../../base/async-context.js'
import { checkGivenKeys, refuse, show } from '../../base/option-checks.js'
import { isBytes } from '../../base/values.js'
import { asBuffer, type Coder, copyFor } from '../encodings.js'
import type { KeyspaceOptions, ReplicatedSnapshot } from '../types.js'
import { ConflictRetries } from './conflict-retries.js'
import type { Link } from './link.js'
import { checkOptions, IN_EFFECT } from './misplaced-options.js'
import type { ReadQueue } from './read-queue.js'
import { RunningCalls } from './running-calls.js'
import { TrackedRead } from './snapshot.js'
import { Conflict } from './write-queue.js'

/** A database or one of its sublevels. */
// oxlint-disable-next-line typescript/no-explicit-any -- abstract-level's type parameters are invariant
export type Keyspace = AbstractLevel<any, any, any>
// oxlint-disable-next-line typescript/no-explicit-any -- a batch may span sublevels of any types
export type Prepare = (snapshot: ReplicatedSnapshot) => Promise<AbstractBatchOperation<any, any, any>[]>
export type Change<Value> = (value: Value | undefined) => Value | Promise<Value>

const UPDATE_KEYS = ['sublevel', 'keyEncoding', 'valueEncoding', 'ttlMs']

export class Transactions {
  readonly running: RunningCalls
  readonly #link: Link
  readonly #reads: ReadQueue
  readonly #retries: ConflictRetries

  constructor(link: Link, reads: ReadQueue) {
    this.running = new RunningCalls(link)
    this.#link = link
    this.#reads = reads
    this.#retries = new ConflictRetries(link.clock, link.timeoutMs)
  }

  /** Implements `update`. One key needs no read snapshot, so the limits on open read snapshots don't apply. */
  async update<Key, Value>(
    level: Keyspace,
    givenKey: Key,
    change: Change<Value>,
    options: KeyspaceOptions<Key, Value>,
  ): Promise<Value> {
    if (typeof change !== 'function') refuse(`update takes a function that returns the new value, not ${show(change)}`)
    checkOptions('update', options, this.#link)
    checkGivenKeys({ ...options, ...IN_EFFECT }, UPDATE_KEYS, 'option of update')
    const { sublevel, ...putOptions } = options
    const { keyEncoding, valueEncoding } = putOptions
    const keyspace = keyspaceOf(level, sublevel)
    const key = preserved(givenKey, keyspace.keyEncoding(keyEncoding as 'utf8') as unknown as Coder<Key>)
    let value: Value | undefined
    const attempt = async (): Promise<Conflict | null> => {
      const read = new TrackedRead(this.#reads)
      value = await change(await keyspace.get(key(), { keyEncoding, valueEncoding, snapshot: read as never }))
      if (value === undefined || value === null) {
        refuse(`the function of update returned ${String(value)}: return the new value; to delete a key, use transact`)
      }
      return conflictOf(keyspace.put(key(), value, { ...putOptions, ifUnchanged: read } as object))
    }
    await this.#run(keyspace, attempt)
    return value as Value
  }

  /** Implements `transact`. @param misplaced - a second argument, which `transact` doesn't take */
  async transact(
    level: Keyspace,
    prepare: Prepare,
    misplaced: { readonly sublevel?: unknown } | undefined,
  ): Promise<void> {
    if (typeof prepare !== 'function') refuse(`transact takes a function that returns a batch, not ${show(prepare)}`)
    checkOptions('transact', misplaced, this.#link)
    if (misplaced?.sublevel !== undefined) {
      refuse("sublevel is not an option of transact: call the sublevel's transact, or name it in each operation")
    }
    await this.#run(level, () => attemptTransaction(level, prepare))
  }

  #run(level: Keyspace, attempt: () => Promise<Conflict | null>): Promise<void> {
    const run = (): Promise<void> => this.#retries.run(attempt)
    // Wait for the database to open: `db.snapshot()` doesn't wait, and a deferred `get` would encode its key too late.
    return this.running.add(level, level.status === 'opening' ? level.deferAsync(inCurrentContext(run)) : run())
  }
}

/**
 * Resolves the option `sublevel` of a call on `level`.
 * @throws RaftError RAFT_INVALID_OPTION if the sublevel belongs to another database
 */
export function keyspaceOf(level: Keyspace, sublevel: { readonly db: unknown } | undefined): Keyspace {
  if (sublevel === undefined) return level
  const { parent, db } = level as { readonly parent?: unknown; readonly db?: unknown }
  if (sublevel?.db !== (parent === null ? level : db)) {
    refuse(`sublevel is ${show(sublevel)}: give a sublevel of this database`)
  }
  return sublevel as unknown as Keyspace
}

async function attemptTransaction(level: Keyspace, prepare: Prepare): Promise<Conflict | null> {
  const snapshot = level.snapshot({ track: true }) as ReplicatedSnapshot
  try {
    const operations = await prepare(snapshot)
    if (!Array.isArray(operations)) {
      refuse(`the function of transact returned ${show(operations)}: return an array of operations, or an empty one`)
    }
    return await conflictOf(level.batch(operations, { ifUnchanged: snapshot } as object))
  } finally {
    await snapshot.close()
  }
}

/** Returns a function that gives the key as it is now, even if the caller then reuses its buffer, array or object. */
function preserved<Key>(key: Key, keys: Coder<Key>): () => Key {
  if (typeof key !== 'object' || key === null) return () => key
  if (isBytes(key)) {
    // Unlike Buffer's `slice`, this one copies. It keeps the class.
    const copy = Uint8Array.prototype.slice.call(key) as Key
    return () => copy
  }
  const bytes = Buffer.from(asBuffer(keys.encode(key)))
  return () => (bytes.equals(asBuffer(keys.encode(key))) ? key : keys.decode(copyFor(keys, bytes)))
}

async function conflictOf(write: Promise<void>): Promise<Conflict | null> {
  try {
    await write
    return null
  } catch (error) {
    if (error instanceof Conflict) return error
    throw error
  }
}
