// The completed operations of one partition that aren't placed yet, as two linked lists: by invocation and by return.
// `lift` removes an operation from both and `unlift` restores the last one removed (Wing and Gong; Lowe), each in
// constant time. An operation is represented by its position in invocation order, and `length` marks the end of both
// lists.
import type { Operation } from './operation.js'

/** Bytes per operation: nine 32-bit arrays, two of which belong to the search, plus the return time. */
const BYTES_PER_OPERATION = 44
/** Maximum number of buffers kept for reuse. */
const MAX_SPARE_BUFFERS = 4

/** A buffer pool for the lists, because a large history has many keys that are checked one after another. */
export class ListMemory {
  readonly #spare: ArrayBuffer[] = []

  take(sizeBytes: number): ArrayBuffer {
    const index = this.#spare.findIndex(({ byteLength }) => byteLength >= sizeBytes)
    const [buffer] = index === -1 ? [] : this.#spare.splice(index, 1)
    // Allocate a little more than needed, so that the buffer can be reused for a key with a few more operations.
    return buffer ?? new ArrayBuffer(Math.ceil(sizeBytes * 1.125))
  }

  give(buffer: ArrayBuffer): void {
    if (this.#spare.length < MAX_SPARE_BUFFERS) this.#spare.push(buffer)
  }
}

export class PendingList {
  readonly length: number
  /** The position of each operation in return order. */
  readonly returnRank: Int32Array
  /** The operations in the order of their returns. */
  readonly byReturn: Int32Array
  /**
   * For each operation, the number of operations invoked no later than its return. While it is the earliest-returning
   * operation in the list, only that many operations (in invocation order) are candidates to be linearized next. A
   * return and an invocation at the same time count as concurrent.
   */
  readonly callLimit: Int32Array
  readonly #nextCall: Int32Array
  readonly #previousCall: Int32Array
  readonly #nextReturn: Int32Array
  readonly #previousReturn: Int32Array

  readonly #returnedMs: Float64Array
  readonly #buffer: ArrayBuffer
  readonly #memory: ListMemory

  #usedBytes: number

  /** @param operations - sorted by invocation time */
  constructor(operations: readonly Operation<unknown, unknown>[], memory: ListMemory) {
    const length = operations.length
    this.length = length
    this.#memory = memory
    this.#buffer = memory.take(BYTES_PER_OPERATION * (length + 1))
    this.#returnedMs = new Float64Array(this.#buffer, 0, length)
    this.#usedBytes = this.#returnedMs.byteLength
    this.byReturn = this.list(length)
    this.returnRank = this.list(length)
    this.#nextCall = this.list(length + 1)
    this.#previousCall = this.list(length + 1)
    this.#nextReturn = this.list(length + 1)
    this.#previousReturn = this.list(length + 1)
    for (let at = 0; at < length; at++) {
      this.#returnedMs[at] = (operations[at] as Operation<unknown, unknown>).returnedMs
    }
    sortByTime(this.byReturn, this.#returnedMs)
    this.callLimit = this.limitsOf(operations)
    this.#link()
  }

  /** Returns the list's memory to the pool. The list must not be used afterwards. */
  release(): void {
    this.#memory.give(this.#buffer)
  }

  /** Allocates an uninitialized array, from this list's buffer while it has space. */
  list(size: number): Int32Array {
    const sizeBytes = size * Int32Array.BYTES_PER_ELEMENT
    if (this.#usedBytes + sizeBytes > this.#buffer.byteLength) return new Int32Array(size)
    this.#usedBytes += sizeBytes
    return new Int32Array(this.#buffer, this.#usedBytes - sizeBytes, size)
  }

  #link(): void {
    const { length } = this
    let previous = length
    for (let rank = 0; rank < length; rank++) {
      const operation = this.byReturn[rank] as number
      this.returnRank[operation] = rank
      this.#nextReturn[previous] = operation
      this.#previousReturn[operation] = previous
      previous = operation
    }
    this.#nextReturn[previous] = length
    this.#previousReturn[length] = previous
    for (let at = 0; at <= length; at++) {
      this.#nextCall[at] = at === length ? 0 : at + 1
      this.#previousCall[at] = at === 0 ? length : at - 1
    }
  }

  /** The operation that was invoked first, or `length`. */
  get firstCall(): number {
    return this.#nextCall[this.length] as number
  }

  /**
   * The operation in the list that returns first, or `length` if the list is empty. It must be linearized before any
   * operation that was invoked after it returned.
   */
  get firstReturn(): number {
    return this.#nextReturn[this.length] as number
  }

  /** Returns the next operation in invocation order, or `length`. */
  callAfter(operation: number): number {
    return this.#nextCall[operation] as number
  }

  /**
   * For each operation in this list, counts the operations in `called` that were invoked no later than it returned.
   * `called` must be sorted by invocation time.
   */
  limitsOf(called: readonly Operation<unknown, unknown>[]): Int32Array {
    const limits = this.list(this.length)
    let limit = 0
    let invokedMs = called[0]?.invokedMs ?? Number.POSITIVE_INFINITY
    for (let rank = 0; rank < this.length; rank++) {
      const operation = this.byReturn[rank] as number
      while (limit < called.length && invokedMs <= (this.#returnedMs[operation] as number)) {
        limit += 1
        invokedMs = called[limit]?.invokedMs ?? Number.POSITIVE_INFINITY
      }
      limits[operation] = limit
    }
    return limits
  }

  lift(operation: number): void {
    const nextCall = this.#nextCall[operation] as number
    const previousCall = this.#previousCall[operation] as number
    this.#nextCall[previousCall] = nextCall
    this.#previousCall[nextCall] = previousCall
    const nextReturn = this.#nextReturn[operation] as number
    const previousReturn = this.#previousReturn[operation] as number
    this.#nextReturn[previousReturn] = nextReturn
    this.#previousReturn[nextReturn] = previousReturn
  }

  /** Puts back the operation that was lifted last. */
  unlift(operation: number): void {
    this.#previousCall[this.#nextCall[operation] as number] = operation
    this.#nextCall[this.#previousCall[operation] as number] = operation
    this.#previousReturn[this.#nextReturn[operation] as number] = operation
    this.#nextReturn[this.#previousReturn[operation] as number] = operation
  }
}

/** Fills `order` with the positions of the times in ascending order. */
function sortByTime(order: Int32Array, times: Float64Array): void {
  for (let at = 0; at < order.length; at++) order[at] = at
  order.sort((a, b) => {
    const first = times[a] as number
    const second = times[b] as number
    return first < second ? -1 : first > second ? 1 : a - b
  })
}
