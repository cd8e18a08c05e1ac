// The search of Wing and Gong with Lowe's memo over one partition. It places a pending operation that may come next and
// whose output the model allows, and continues from there. If nothing can be placed, it backtracks. It keeps its own
// stack, so a long history needs no recursion, and the search can stop after any number of steps and resume later.
//
// The order of attempts affects only speed. Correctness depends on the pruning rules:
//   1. an operation that is a no-op wherever it is possible is placed immediately, and nothing else is tried:
//      any legal order from here stays legal when that operation moves to its front;
//   2. an optional operation isn't placed if it leads to the current state, or to the state before one of the
//      optional operations placed just before it: the rest is equally legal without them;
//   3. an operation isn't placed right after an optional one if it leads to the same state without the optional one;
//   4. unseen writes (unseen-write.ts) and configurations that failed (failed-configurations.ts) are skipped.
// Among the legal orders of a history there is one with the fewest operations, and none of these rules prunes it.
import type { Operation } from './operation.js'
import { effectsOf, NONE, outputOf, OVERWRITES } from './effects.js'
import { type Configuration, FailedConfigurations, type MemoBudget } from './failed-configurations.js'
import type { LinearizabilityModel } from './model.js'
import { OptionalOperations } from './optional-operations.js'
import { ListMemory, PendingList } from './pending-list.js'
import { mix32 } from './structural.js'
import { areSame, isUnseenWrite } from './unseen-write.js'

/**
 * The phases in which the search tries candidates for the next operation, in order. The target is the
 * earliest-returning operation that isn't linearized yet, and its helpers are the operations that make its output
 * possible.
 */
const READS = 0
const TARGET = 1
const HELPERS_OF_TARGET = 2
const OPTIONAL_HELPERS = 3
const OTHERS = 4
const OPTIONAL_OTHERS = 5
/** Search phase: no candidate for the next operation is left, so the search must backtrack. */
const DONE = 6
/** Search phase: the memo shows that this point was already explored without success, so the search must backtrack. */
const KNOWN_TO_FAIL = 7

/**
 * Number of times that the search tries a write with an unknown outcome before it checks whether any operation could
 * have observed that write. The check scans all operations, so it doesn't pay off earlier.
 */
const TRIES_BEFORE_SCAN = 16
/**
 * Value stored instead of a write's attempt count once the search has checked whether any operation could have observed
 * the write.
 */
const SCANNED = 255

interface SearchInput<Input, Output> {
  /** Completed operations, sorted by invocation time. */
  readonly required: readonly Operation<Input, Output>[]
  /** Operations with an unknown outcome, sorted by invocation time. */
  readonly optional: readonly Operation<Input, Output>[]
}

export class Search<State, Input, Output> {
  readonly #model: LinearizabilityModel<State, Input, Output>
  readonly #required: readonly Operation<Input, Output>[]
  readonly #effects: Uint8Array
  readonly #pending: PendingList
  readonly #optional: OptionalOperations<Input, Output>
  /** For each completed operation, how many operations with an unknown outcome were invoked before it returned. */
  readonly #optionalLimit: Int32Array
  /**
   * For each class of identical optional operations, how often the search has tried it. SCANNED once the search has
   * checked whether any operation could have observed it.
   */
  readonly #tries: Uint8Array
  /** The completed operations that aren't blind writes, and so may have observed another write. Computed lazily. */
  #observers: readonly Operation<Input, Output>[] | null = null
  readonly #failed: FailedConfigurations<State>
  readonly #hasEffects: boolean
  /**
   * The operation chosen at each search depth: the index of a completed operation, or `#pending.length` plus the number
   * of a class of optional operations.
   */
  readonly #placed: Int32Array
  readonly #phases: Uint8Array
  readonly #states: State[]
  #depth = 0
  #phase = READS
  /**
   * The candidate operation (or class of optional operations) that the current search phase tried last; -1 if it has
   * tried none.
   */
  #cursor = -1
  #setHash = 0
  #steps = 0
  #furthest = 0
  /** Whether the model returned undefined or false as a state. */
  hasVoid = false

  constructor(
    model: LinearizabilityModel<State, Input, Output>,
    { required, optional }: SearchInput<Input, Output>,
    budget: MemoBudget,
    memory: ListMemory = new ListMemory(),
  ) {
    this.#model = model
    this.#required = required
    this.#effects = effectsOf(model, required)
    this.#pending = new PendingList(required, memory)
    this.#optional = new OptionalOperations(model as LinearizabilityModel<unknown, Input, Output>, optional)
    this.#optionalLimit = this.#pending.limitsOf(optional)
    this.#tries = new Uint8Array(this.#optional.length)
    this.#failed = new FailedConfigurations(model as LinearizabilityModel<State, never, never>, this.#pending, budget)
    this.#hasEffects = model.effect !== undefined
    this.#placed = this.#pending.list(required.length + optional.length)
    this.#phases = new Uint8Array(required.length + optional.length)
    this.#states = [model.init()]
  }

  /** Approximate number of calls to the model. */
  get steps(): number {
    return this.#steps
  }

  /**
   * For an illegal history, the earliest-returning completed operation that can't be linearized together with all the
   * operations that returned before it.
   */
  get furthest(): number {
    return this.#pending.byReturn[this.#furthest] as number
  }

  /** Runs for about `stepCount` steps. Must not be called again once the search is decided. */
  run(stepCount: number): 'ok' | 'illegal' | 'running' {
    const limit = this.#steps + stepCount
    while (this.#pending.firstReturn !== this.#pending.length) {
      if (this.#steps >= limit) return 'running'
      this.#steps += 1
      if (this.#advance()) continue
      if (this.#depth === 0) return 'illegal'
      this.#backtrack()
    }
    return 'ok'
  }

  /** Releases the search's memory for reuse. The search must not be used afterwards. */
  release(): void {
    this.#failed.clear()
    this.#pending.release()
  }

  /** Appends the next untried candidate operation to the linearization. Returns false if no candidate is left. */
  #advance(): boolean {
    for (; this.#phase < DONE; this.#phase += 1, this.#cursor = -1) {
      if (this.#tryPhase()) return true
    }
    return false
  }

  #tryPhase(): boolean {
    switch (this.#phase) {
      case READS:
        return this.#tryReads()
      case TARGET:
        return this.#cursor === -1 && this.#tryTarget()
      case HELPERS_OF_TARGET:
      case OTHERS:
        return this.#tryRequired()
      case OPTIONAL_HELPERS:
      case OPTIONAL_OTHERS:
        return this.#tryOptional()
      default:
        return false
    }
  }

  /** Tries to extend the linearization with an operation that leaves the state unchanged, such as a read. */
  #tryReads(): boolean {
    const limit = this.#pending.callLimit[this.#pending.firstReturn] as number
    for (let at = this.#firstOrAfterCursor(); at < limit; at = this.#pending.callAfter(at)) {
      if (this.#hasEffects && this.#effects[at] !== NONE) continue
      const next = this.#stateAfter(at)
      if (next === null || !(this.#hasEffects || Object.is(next, this.#state))) continue
      // Pruning rule 1: if the model declares this operation a read, backtracking needn't try any other operation in
      // its position.
      this.#place(at, next, this.#hasEffects ? DONE : READS)
      return true
    }
    return false
  }

  #tryTarget(): boolean {
    const target = this.#pending.firstReturn
    const next = this.#changedStateAfter(target)
    if (next === null) return false
    this.#place(target, next, TARGET)
    return true
  }

  /**
   * Tries to extend the linearization with a completed operation other than the earliest-returning one. Operations that
   * make the earliest-returning one possible are tried first, and the rest in a later phase.
   */
  #tryRequired(): boolean {
    const target = this.#pending.firstReturn
    const limit = this.#pending.callLimit[target] as number
    for (let at = this.#firstOrAfterCursor(); at < limit; at = this.#pending.callAfter(at)) {
      if (at === target) continue
      const next = this.#changedStateAfter(at)
      if (next === null || this.#allowsTarget(next) !== (this.#phase === HELPERS_OF_TARGET)) continue
      this.#place(at, next, this.#phase)
      return true
    }
    return false
  }

  #tryOptional(): boolean {
    const limit = this.#optionalLimit[this.#pending.firstReturn] as number
    let previous = this.#cursor
    for (let number = this.#optional.after(previous); number < this.#optional.length;) {
      if (this.#optional.isBeyond(number, limit)) return false
      if (this.#isUnseen(number)) this.#optional.skipAfter(previous)
      else {
        if (this.#optional.isAvailable(number, limit) && this.#tryClass(number)) return true
        previous = number
      }
      number = this.#optional.after(previous)
    }
    return false
  }

  #tryClass(number: number): boolean {
    const next = this.#stateAfterOptional(number)
    if (next === null || this.#allowsTarget(next) !== (this.#phase === OPTIONAL_HELPERS)) return false
    this.#place(this.#pending.length + number, next, this.#phase)
    return true
  }

  get #state(): State {
    return this.#states[this.#depth] as State
  }

  get #isAfterOptional(): boolean {
    return this.#depth > 0 && (this.#placed[this.#depth - 1] as number) >= this.#pending.length
  }

  #firstOrAfterCursor(): number {
    return this.#cursor === -1 ? this.#pending.firstCall : this.#pending.callAfter(this.#cursor)
  }

  /**
   * Returns the state after the operation. Returns null if the operation can't come next, or if it leaves the state
   * unchanged, because `#tryReads` has already tried those.
   */
  #changedStateAfter(at: number): State | null {
    if (this.#effects[at] === NONE) return null
    const next = this.#stateAfter(at)
    return next !== null && !this.#hasEffects && Object.is(next, this.#state) ? null : next
  }

  #stateAfter(at: number): State | null {
    if (this.#effects[at] === OVERWRITES && this.#isAfterOptional) return null
    const { input, output } = this.#required[at] as Operation<Input, Output>
    return this.#unlessReachedBefore(this.#step(this.#state, input, output), input, output)
  }

  #stateAfterOptional(number: number): State | null {
    if (this.#optional.effects[number] === OVERWRITES && this.#isAfterOptional) return null
    const operation = this.#optional.first(number)
    const output = outputOf(operation)
    const next = this.#step(this.#state, operation.input, output)
    return next === null || this.#wasThere(next) ? null : this.#unlessReachedBefore(next, operation.input, output)
  }

  /**
   * Pruning rule 2: returns whether `next` equals the current state, or the state before one of the optional operations
   * at the end of the current order. An optional operation that leads there is redundant.
   */
  #wasThere(next: State): boolean {
    for (let depth = this.#depth; ; depth--) {
      if (areSame(this.#model, next, this.#states[depth] as State)) return true
      if (depth === 0 || (this.#placed[depth - 1] as number) < this.#pending.length) return false
    }
  }

  /**
   * Pruning rule 3: returns `next`, or null if the operation reaches the same state without the optional operation just
   * before it.
   */
  #unlessReachedBefore(next: State | null, input: Input, output: Output | undefined): State | null {
    if (next === null || !this.#isAfterOptional) return next
    const without = this.#step(this.#states[this.#depth - 1] as State, input, output)
    return without !== null && areSame(this.#model, without, next) ? null : next
  }

  /**
   * Returns whether this class of optional writes can be skipped from now on, because no operation can have observed
   * it. A class that the current order uses is never skipped, because backtracking resumes from its position in the
   * list.
   */
  #isUnseen(number: number): boolean {
    this.#steps += 1
    const tries = this.#tries[number] as number
    if (tries === SCANNED) return false
    this.#tries[number] = tries + 1
    this.#observers ??= this.#required.filter((_, at) => this.#effects[at] !== OVERWRITES)
    if (tries < TRIES_BEFORE_SCAN && tries < this.#observers.length) return false
    this.#tries[number] = SCANNED
    if (this.#optional.used[number] !== 0) return false
    this.#steps += this.#observers.length + this.#optional.dependent.length
    return isUnseenWrite(this.#model, { observers: this.#observers, optional: this.#optional }, number)
  }

  #allowsTarget(state: State): boolean {
    const { input, output } = this.#required[this.#pending.firstReturn] as Operation<Input, Output>
    return this.#step(state, input, output) !== null
  }

  #step(state: State, input: Input, output: Output | undefined): State | null {
    this.#steps += 1
    const next = this.#model.step(state, input, output)
    if (next === undefined || next === false) this.hasVoid = true
    return next
  }

  /**
   * Appends an operation to the linearization.
   * @param phase - the search phase to resume in when backtracking undoes this operation
   */
  #place(placed: number, next: State, phase: number): void {
    this.#placed[this.#depth] = placed
    this.#phases[this.#depth] = phase
    this.#depth += 1
    this.#states[this.#depth] = next
    if (placed < this.#pending.length) {
      this.#pending.lift(placed)
      this.#setHash ^= mix32(placed + 1)
    } else {
      this.#optional.place(placed - this.#pending.length)
    }
    this.#phase = READS
    this.#cursor = -1
    const target = this.#pending.firstReturn
    if (target === this.#pending.length) return
    this.#furthest = Math.max(this.#furthest, this.#pending.returnRank[target] as number)
    if (this.#failed.hasAny(target) && this.#failed.has(this.#configuration())) this.#phase = KNOWN_TO_FAIL
  }

  #backtrack(): void {
    if (this.#phase !== KNOWN_TO_FAIL) this.#failed.add(this.#configuration())
    this.#states.length = this.#depth
    this.#depth -= 1
    const placed = this.#placed[this.#depth] as number
    this.#phase = this.#phases[this.#depth] as number
    if (placed < this.#pending.length) {
      this.#pending.unlift(placed)
      this.#setHash ^= mix32(placed + 1)
      this.#cursor = placed
    } else {
      this.#cursor = placed - this.#pending.length
      this.#optional.unplace(this.#cursor)
    }
  }

  #configuration(): Configuration<State> {
    return { state: this.#state, setHash: this.#setHash, optional: this.#optional }
  }
}
