// Chained batches that copy each key and value when it is added, as classic-level's do. abstract-level's default batch
// keeps references until `write`, so a caller that reuses a buffer would store only its last content.
import { AbstractChainedBatch } from 'abstract-level'
import { refuse } from '../../base/option-checks.js'
import { isBytes } from '../../base/values.js'
import type { ExpiryOptions, WriteCondition } from '../types.js'
import type { Pair } from '../write-command.js'

/** An encoded operation, which abstract-level has already cloned from the caller's. */
interface Operation {
  key: unknown
  value?: unknown
}

/** The private method of a database or sublevel that writes encoded operations, without running its hooks again. */
interface Writer {
  _batch(operations: readonly Operation[], options: object): Promise<void>
}

/** abstract-level's type declarations omit the options of the constructor. */
const Base = AbstractChainedBatch as unknown as new (db: object, options: { add: true }) => { readonly db: Writer }

/** A sublevel's batch, whose operations pass through its parents' hooks when it is written. */
export class CopyingBatch extends Base {
  #operations: Operation[] = []

  constructor(db: object) {
    super(db, { add: true })
  }

  protected _add(operation: Operation): void {
    if (isBytes(operation.key)) operation.key = Buffer.from(operation.key)
    if (isBytes(operation.value)) operation.value = Buffer.from(operation.value)
    this.#operations.push(operation)
  }

  protected _clear(): void {
    this.#operations = []
  }

  protected _write(options: ExpiryOptions): Promise<void> {
    refuseExpiry(options)
    return this.db._batch(this.#operations, options)
  }
}

interface Target<Given> {
  /** @throws if the operation is invalid */
  writeOf(operation: Given): Pair
  /** @param snapshots - the read snapshots that the operations give as `ifUnchanged` */
  write(writes: readonly Pair[], snapshots: Iterable<unknown>, options: WriteCondition): Promise<void>
}

/** The database's own batch. It converts each operation at once, so that writing millions doesn't block the event loop. */
export class EncodingBatch<Given extends WriteCondition> extends Base {
  readonly #target: Target<Given>
  #writes: Pair[] = []
  #snapshots = new Set<unknown>()
  /** The error of an invalid operation. `write` throws it, so that no part of the batch is written. */
  #failure: { readonly error: unknown } | null = null

  constructor(db: object, target: Target<Given>) {
    super(db, { add: true })
    this.#target = target
  }

  protected _add(operation: Given): void {
    try {
      const [key, value, details] = this.#target.writeOf(operation)
      this.#writes.push([key, value && Buffer.from(value), details])
      this.#snapshots.add(operation.ifUnchanged)
    } catch (error) {
      this.#failure ??= { error }
    }
  }

  protected _clear(): void {
    this.#writes = []
    this.#snapshots = new Set()
    this.#failure = null
  }

  protected async _write(options: WriteCondition & ExpiryOptions): Promise<void> {
    refuseExpiry(options)
    if (this.#failure !== null) throw this.#failure.error
    await this.#target.write(this.#writes, this.#snapshots, options)
  }
}

/** abstract-level doesn't pass the options of `write` on to the operations. */
function refuseExpiry({ ttlMs }: ExpiryOptions): void {
  if (ttlMs !== undefined) refuse("ttlMs is not an option of a chained batch's write: pass it to each put")
}
