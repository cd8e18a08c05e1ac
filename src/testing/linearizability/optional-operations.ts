// The operations of one partition that may be either placed or skipped. Operations with the same input and output form
// a class. Once invoked, members of a class are interchangeable, so only the oldest unused one is tried.
import type { Operation } from './operation.js'
import { effectsOf, NONE, OVERWRITES, outputOf } from './effects.js'
import type { LinearizabilityModel } from './model.js'
import { structuralHash, structurallyEqual } from './structural.js'

interface OptionalClass<Input, Output> {
  readonly first: Operation<Input, Output>
  /** Positions of the class's members in invocation order. */
  readonly members: number[]
}

export class OptionalOperations<Input, Output> {
  /** For each class of identical optional operations, how many the search has put into its current order. */
  readonly used: Int32Array
  readonly effects: Uint8Array
  /**
   * Stack of the classes of identical optional operations that the search's current order uses. Only the first
   * `placedCount` items are valid.
   */
  readonly placed: Int32Array
  #placedCount = 0
  /** The classes of identical optional operations whose effect depends on the model's state. */
  readonly dependent: readonly number[]
  /** Linked list of the classes that are not skipped: the successor of each class. The last item is the list head. */
  readonly #next: Int32Array
  readonly #classes: readonly OptionalClass<Input, Output>[]

  /** @param operations - sorted by invocation time; operations without an effect are dropped immediately */
  constructor(model: LinearizabilityModel<unknown, Input, Output>, operations: readonly Operation<Input, Output>[]) {
    this.#classes = classesOf(operations, effectsOf(model, operations))
    this.used = new Int32Array(this.#classes.length)
    this.placed = new Int32Array(this.#classes.length)
    this.effects = effectsOf(
      model,
      this.#classes.map(({ first }) => first),
    )
    const numbers = this.#classes.map((_, number) => number)
    this.dependent = numbers.filter((number) => this.effects[number] !== OVERWRITES)
    this.#next = Int32Array.from([...numbers.map((number) => number + 1), 0])
  }

  /** Number of classes. They are numbered in order of first invocation. */
  get length(): number {
    return this.#classes.length
  }

  get placedCount(): number {
    return this.#placedCount
  }

  place(number: number): void {
    if (this.used[number] === 0) this.placed[this.#placedCount++] = number
    this.used[number] = (this.used[number] as number) + 1
  }

  /** Undoes the most recent `place` call, which must have been for class `number`. */
  unplace(number: number): void {
    this.used[number] = (this.used[number] as number) - 1
    if (this.used[number] === 0) this.#placedCount -= 1
  }

  /** Returns the next class, or `length` at the end. Pass -1 to get the first class. */
  after(number: number): number {
    return this.#next.at(number) as number
  }

  /**
   * Unlinks the class of optional operations that follows class `number` in the list, so that the search never tries it
   * again.
   */
  skipAfter(number: number): void {
    const index = number === -1 ? this.length : number
    this.#next[index] = this.#next[this.#next[index] as number] as number
  }

  /** Returns the earliest-invoked operation in a class of identical optional operations. */
  first(number: number): Operation<Input, Output> {
    return (this.#classes[number] as OptionalClass<Input, Output>).first
  }

  /**
   * Returns whether all operations of class `number`, and of all later classes, come after the first `limit` optional
   * operations in invocation order.
   */
  isBeyond(number: number, limit: number): boolean {
    return ((this.#classes[number] as OptionalClass<Input, Output>).members[0] as number) >= limit
  }

  /**
   * Returns whether class `number` has an operation that the search hasn't used yet among the first `limit` optional
   * operations in invocation order.
   */
  isAvailable(number: number, limit: number): boolean {
    const { members } = this.#classes[number] as OptionalClass<Input, Output>
    const next = this.used[number] as number
    return next < members.length && (members[next] as number) < limit
  }
}

function classesOf<Input, Output>(
  operations: readonly Operation<Input, Output>[],
  effects: Uint8Array,
): OptionalClass<Input, Output>[] {
  const classes: OptionalClass<Input, Output>[] = []
  const byHash = new Map<number, OptionalClass<Input, Output>[]>()
  operations.forEach((operation, position) => {
    if (effects[position] === NONE) return
    const output = outputOf(operation)
    const hash = structuralHash(operation.input) ^ structuralHash(output)
    const alike = byHash.get(hash) ?? []
    const known = alike.find(
      ({ first }) => structurallyEqual(first.input, operation.input) && structurallyEqual(outputOf(first), output),
    )
    if (known !== undefined) {
      known.members.push(position)
      return
    }
    const added = { first: operation, members: [position] }
    classes.push(added)
    alike.push(added)
    byHash.set(hash, alike)
  })
  return classes
}
