// Models as users might first write them. The checker must not return a verdict that results only from a broken model.
import { checkLinearizability, type LinearizabilityModel, type Operation } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'

interface Input {
  readonly op: 'read' | 'write'
  readonly value?: unknown
}

type Model = LinearizabilityModel<unknown, Input, unknown>

type Call = readonly [op: 'read' | 'write', value: unknown]

/** Builds a sequential history from the calls. */
const history = (calls: readonly Call[]): Operation<Input, unknown>[] =>
  calls.map(([op, value], at) => {
    const call = { client: 1, invokedMs: 10 * at, returnedMs: 10 * at + 5, outcome: 'ok' } as const
    return op === 'read' ? { ...call, input: { op }, output: value } : { ...call, input: { op, value }, output: true }
  })

const register = (first: unknown): Model => ({
  init: () => first,
  step: (state, { op, value }, output) => {
    if (op === 'write') return value
    return output === undefined || Object.is(output, state) ? state : null
  },
})

const verdictOf = (model: Model, ...calls: readonly Call[]) => checkLinearizability(model, history(calls)).verdict

describe('a model with a null initial state', () => {
  it("checkLinearizability throws if a model's step() returns null ambiguously, meaning either a valid null state or an illegal operation", () => {
    expect(() => verdictOf(register(null), ['read', null])).toThrow(/the state of the model is null.*\{ value: null \}/)
  })

  it('checkLinearizability supports a model whose initial state is null, provided that a write replaces the null before any read', () => {
    expect(verdictOf(register(null), ['write', 'a'], ['read', 'a'])).toBe('ok')
    expect(verdictOf(register(null), ['write', 'a'], ['write', 'b'], ['read', 'a'])).toBe('illegal')
  })
})

describe('user-defined models', () => {
  it.each([undefined, Number.NaN, 0, ''])(
    'checkLinearizability supports a user-defined model whose initial state is %o',
    (first) => {
      expect(verdictOf(register(first), ['read', first], ['write', 'a'], ['read', 'a'])).toBe('ok')
      expect(verdictOf(register(first), ['write', 'a'], ['read', 'b'])).toBe('illegal')
    },
  )

  it('a model may mutate its state, even if init always returns the same object', () => {
    const shared: unknown[] = []
    const appending: Model = {
      init: () => shared,
      step: (state, { op, value }, output) => {
        const list = state as unknown[]
        if (op === 'write') list.push(value)
        return op === 'write' || JSON.stringify(output) === JSON.stringify(list) ? list : null
      },
    }
    const twice = () => verdictOf(appending, ['write', 'a'], ['write', 'b'], ['read', ['a', 'b']])
    expect([twice(), twice()]).toEqual(['ok', 'ok'])
    expect(verdictOf(appending, ['write', 'a'], ['write', 'b'], ['read', ['a']])).toBe('illegal')
  })

  it.each<[string, Partial<Model>, RegExp]>([
    [
      'forgets to return null',
      { step: (state, { value }, output) => value ?? (output === state ? state : undefined) },
      /returned undefined or false.*return null/,
    ],
    [
      'returns false instead of null',
      { step: (state, { value }, output) => value ?? (output === state && state) },
      /returned undefined or false.*return null/,
    ],
    ['is async', { step: async (state) => state }, /step method of the model returned a promise/],
    ['has an async init', { init: async () => 0 }, /init method of the model returned a promise/],
    [
      'is not deterministic',
      { step: () => Math.random() },
      /isn't deterministic: step\(.* returned 0\.\d+, and 0\.\d+/,
    ],
    ['uses objects as keys', { key: (input) => input as never }, /key of the model returned an object/],
  ])('checkLinearizability throws an explanatory error for a user-defined model that %s', (_, wrong, message) => {
    expect(() => verdictOf({ ...register('x'), ...wrong }, ['write', 'a'], ['read', 'b'])).toThrow(message)
  })

  it("checkLinearizability treats undefined as a valid state when a model's step() returns it after a write of undefined", () => {
    expect(verdictOf(register('x'), ['write', undefined], ['read', undefined])).toBe('ok')
  })
})
