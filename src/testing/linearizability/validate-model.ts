// Validates a model before a history is checked against it. A broken model could reject a valid history, or accept any
// history. A model that mutates its state is given copies from then on. Any other defect is rejected with a specific
// error.
import { inspect, isDeepStrictEqual } from 'node:util'
import { refuse } from '../../base/option-checks.js'
import { isPromise } from '../../base/values.js'
import { outputOf } from './effects.js'
import type { LinearizabilityModel } from './model.js'
import type { Partition } from './partition.js'
import { areSame } from './unseen-write.js'

/** Number of operations from the history, across all keys, that are run to validate a model before the check. */
const TRIED_OPERATIONS = 200

/**
 * Number of outputs from the history that are passed to the model's `step`, to find out whether a result of undefined
 * means a state or an impossible output.
 */
const TRIED_OUTPUTS = 20

const NULL_STATE =
  'the state of the model is null, but null is what `step` returns for an answer that is impossible, so the two are ambiguous: ' +
  'use another value for an empty state, such as undefined or { value: null }'

/**
 * Returns the model, wrapped to copy the state if its `step` mutates it.
 * @throws RaftError RAFT_INVALID_OPTION if the model returns promises or isn't deterministic
 */
export function usableModel<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
  partitions: readonly Partition<Input, Output>[],
): LinearizabilityModel<State, Input, Output> {
  let left = TRIED_OPERATIONS
  for (const { required, optional } of partitions) {
    if (left <= 0) break
    const operations = [...required.slice(0, left), ...optional.slice(0, left)]
    left -= operations.length
    if (mutatesState(model, operations)) return withCopies(model)
  }
  return model
}

function mutatesState<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
  operations: Partition<Input, Output>['required'],
): boolean {
  // Copy the state, because `init` may return the same object every time.
  let state = faithfulCopy(model.init())
  if (isPromise(state)) refuse('the init method of the model returned a promise: make it synchronous')
  for (const operation of operations) {
    const before = copyOf(state)
    const output = outputOf(operation)
    const next = model.step(state, operation.input, output)
    if (isPromise(next)) refuse('the step method of the model returned a promise: make it synchronous')
    // A state that can't be copied, such as one with functions, can't be compared either.
    if (before === null) return false
    if (!isDeepStrictEqual(before, copyOf(state))) return true
    const again = model.step(state, operation.input, output)
    if (next === null ? again !== null : again === null || !areSame(model, next, again)) {
      const [one, other] = [next, again].map((given) => inspect(given, { breakLength: Number.POSITIVE_INFINITY }))
      const call = `step(${inspect(state)}, ${inspect(operation.input)}, ${inspect(output)})`
      refuse(`the model isn't deterministic: ${call} returned ${one}, and ${other} when it was called again`)
    }
    state = next ?? state
  }
  return false
}

/** Returns an exact copy of the state, or the state itself if it is not plain data. */
function faithfulCopy<State>(state: State): State {
  const copied = copyOf(state)
  return copied !== null && isDeepStrictEqual(copied.copy, state) ? copied.copy : state
}

/** Returns a structured clone of the state, or null if it can't be cloned. */
function copyOf<State>(state: State): { readonly copy: State } | null {
  try {
    return { copy: structuredClone(state) }
  } catch {
    return null
  }
}

function withCopies<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
): LinearizabilityModel<State, Input, Output> {
  const step = (state: State, input: Input, output: Output | undefined): State | null => {
    const copy = structuredClone(state)
    if (!isDeepStrictEqual(copy, state)) refuse('step changed the state that it was given: return a new one instead')
    const next = model.step(copy, input, output)
    return next !== null && areSame(model, next, state) ? state : next
  }
  return withStep(model, step)
}

/** An alternative interpretation of ambiguous `step` results, and the advice to give if it changes the verdict. */
interface Ambiguity<State, Input, Output> {
  readonly otherwise: LinearizabilityModel<State, Input, Output>
  readonly advice: string
}

/**
 * Returns a variant of the model that reads ambiguous `step` results (null, undefined or false) the other way: as a
 * state instead of "impossible", or the reverse. Returns null if nothing is ambiguous. If the variant gives a different
 * verdict, the verdict is unreliable.
 * @param hasVoid - whether `step` returned undefined or false
 */
export function ambiguityOf<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
  partitions: readonly Partition<Input, Output>[],
  { verdict, hasVoid }: { readonly verdict: 'ok' | 'illegal'; readonly hasVoid: boolean },
): Ambiguity<State, Input, Output> | null {
  const first: unknown = model.init()
  if (verdict === 'illegal') return first === null ? { otherwise: withNullAsState(model), advice: NULL_STATE } : null
  if (!hasVoid || first === undefined || typeof first === 'boolean') return null
  const outputs = partitions.flatMap(({ required }) => required.slice(0, TRIED_OUTPUTS).map(outputOf))
  const step = (state: State, input: Input, output: Output | undefined): State | null => {
    const next: unknown = model.step(state, input, output)
    if ((next !== undefined && next !== false) || next === state) return next as State | null
    // Treat undefined or false as a real state only if `step` returns it for every output tried. Otherwise it means
    // that this output is impossible.
    const others = [undefined, state as unknown as Output, ...outputs.slice(0, TRIED_OUTPUTS)]
    return others.every((other) => model.step(state, input, other) === next) ? (next as State) : null
  }
  const advice =
    '`step` of the model returned undefined or false, which count as states: return null for an answer that is impossible'
  return { otherwise: withStep(model, step), advice }
}

/**
 * Returns a variant of a model whose initial state is null. In that state, a null from `step` means "unchanged" rather
 * than "impossible" if `step` also returns null for an unknown output.
 */
function withNullAsState<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
): LinearizabilityModel<State, Input, Output> {
  const stays = Symbol('null')
  const inner = (state: State): State => ((state as unknown) === stays ? (null as State) : state)
  const step = (state: State, input: Input, output: Output | undefined): State | null => {
    const next = model.step(inner(state), input, output)
    if (next !== null || (state as unknown) !== stays) return next
    return model.step(inner(state), input, undefined) === null ? state : null
  }
  const { equal, hash, effect } = model
  return {
    init: () => stays as State,
    step,
    ...(equal === undefined ? {} : { equal: (a: State, b: State) => equal.call(model, inner(a), inner(b)) }),
    ...(effect === undefined ? {} : { effect: effect.bind(model) }),
    ...(hash === undefined ? {} : { hash: (state: State) => hash.call(model, inner(state)) }),
  }
}

function withStep<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
  step: LinearizabilityModel<State, Input, Output>['step'],
): LinearizabilityModel<State, Input, Output> {
  return Object.create(model, { step: { value: step } }) as LinearizabilityModel<State, Input, Output>
}
