// Writes to LevelDB with the installed classic-level, and with imitations of releases that change its private methods.
import { AbstractChainedBatch } from 'abstract-level'
import { Level } from 'level'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Operation } from '../../../src/abstract-level/state/database.js'
import { OPERATIONS_PER_TURN, writeEncoded } from '../../../src/abstract-level/state/encoded-writes.js'
import { BYTES } from '../../../src/stores/level/database.js'
import { keyOf, TABLE } from '../../../src/stores/level/keys.js'
import { LevelDirectory } from '../../../src/stores/level/level-directory.js'
import { tempDirectory } from '../../support/temp-directory.js'

interface PrivateMethods {
  _batch(operations: readonly object[], options: object): Promise<void>
  _chainedBatch(): object
}
const native = Level.prototype as unknown as PrivateMethods
const Batch = AbstractChainedBatch as new (db: object, options?: object) => { readonly db: PrivateMethods }

/** Takes its operations in `_add`, so `_put` and `_del` are abstract-level's defaults, which do nothing. */
class AddingBatch extends Batch {
  protected operations: object[] = []

  constructor(db: object, options: object = { add: true }) {
    super(db, options)
  }

  _add(operation: object): void {
    this.operations.push(operation)
  }

  _clear(): void {
    this.operations = []
  }

  _write(options: object): Promise<void> {
    return this.db._batch(this.operations, options)
  }
}

/** Needs the last argument that abstract-level passes to `_put` and `_del`. */
class BatchWithOptions extends AddingBatch {
  constructor(db: object) {
    super(db, {})
  }

  _put(_key: unknown, _value: unknown, operation: object): void {
    this._add(operation)
  }

  _del(_key: unknown, operation: object): void {
    this._add(operation)
  }

  override _clear(): void {
    super._clear()
  }

  override _write(options: object): Promise<void> {
    return super._write(options)
  }
}

const putsOf = (count: number): Operation[] =>
  Array.from({ length: count }, (_, at) => ({ type: 'put', key: `é${at}`, value: Buffer.of(1) }))

async function openLevel(Class = Level<string, Buffer>): Promise<Level<string, Buffer>> {
  const level = new Class(tempDirectory(), { valueEncoding: 'buffer' })
  onTestFinished(() => level.close())
  await level.open()
  return level
}

async function openLog(): Promise<LevelDirectory> {
  const database = new LevelDirectory(tempDirectory(), { platform: 'linux' })
  onTestFinished(() => database.close())
  await database.open()
  return database
}

afterEach(() => void vi.restoreAllMocks())

test('with the installed classic-level, no write of a log or a LevelState takes the slower public method', async () => {
  const log = await openLog()
  const level = await openLevel()
  const batch = vi.spyOn(Level.prototype, 'batch')
  await log.seal()
  await writeEncoded(level, putsOf(1), {})
  expect(batch).not.toHaveBeenCalled()
  await writeEncoded(level, putsOf(OPERATIONS_PER_TURN + 1), {})
  // A call without arguments creates the native batch.
  expect(batch.mock.calls).toEqual([[]])
})

describe.each([
  ['has no _put', AddingBatch],
  ['has a _put with other parameters', BatchWithOptions],
])("classic-level's batch %s", (change, Changed) => {
  function replaceBatch(): void {
    vi.spyOn(native, '_chainedBatch').mockImplementation(function (this: object) {
      return new Changed(this)
    })
  }

  test(`the log stores and syncs each write once if classic-level's batch ${change}`, async () => {
    replaceBatch()
    const log = await openLog()
    const written = vi.spyOn(native, '_batch')
    const keys = [1, 2].map((index) => keyOf(TABLE.entry, index))
    const puts = log.batch()
    for (const key of keys) puts.put(key, Uint8Array.of(7), BYTES)
    await puts.write({ sync: true })
    const deletion = log.batch()
    deletion.del(keys[0]!, BYTES)
    await deletion.write({ sync: false })
    const values = await Promise.all(keys.map((key) => log.get(key, BYTES)))
    expect(values.map((value) => value?.[0])).toEqual([undefined, 7])
    // A synced write ends with its sequence number.
    expect(written.mock.calls.map(([{ length }, options]) => ({ length, ...options }))).toMatchObject([
      { length: 3, sync: true },
      { length: 1, sync: false },
    ])
  })

  test(`a LevelState stores a large commit if classic-level's batch ${change}`, async () => {
    replaceBatch()
    const level = await openLevel()
    await writeEncoded(level, [...putsOf(OPERATIONS_PER_TURN), { type: 'del', key: 'é0' }], {})
    expect(await level.keys().all()).toHaveLength(OPERATIONS_PER_TURN - 1)
    expect(await level.getMany(['é0', 'é1'])).toEqual([undefined, Buffer.of(1)])
  })
})

test("a LevelState stores a small commit if classic-level's _batch has other parameters", async () => {
  class ChangedLevel extends Level<string, Buffer> {
    _batch(...[operations, options]: [{ keyEncoding?: string }[], object]): Promise<void> {
      const encoded = operations.filter(({ keyEncoding }) => keyEncoding !== undefined)
      return native._batch.call(this, encoded, options)
    }
  }
  const level = await openLevel(ChangedLevel as never)
  await writeEncoded(level, putsOf(1), {})
  expect(await level.keys().all()).toEqual(['é0'])
})
