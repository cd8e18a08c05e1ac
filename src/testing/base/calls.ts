// The types of the calls that the test tools make to transactions, and the generator of calls by name. A transaction of
// a part is named by its path, such as `bank/transfer`.
import { checkObject, refuse } from '../../base/option-checks.js'
import { isPlainObject, isObject } from '../../base/values.js'
import { type Arbitrary, checkArbitrary, type FastCheck } from './fast-check.js'

/** A call of a transaction in a workload. */
export type CallAction<Name extends string = string, Input = unknown> = {
  readonly type: 'call'
  /** The transaction's name. For a part of `combine`, its path, such as `bank/transfer`. */
  readonly transaction: Name
  /** With a key, the client retries a call whose outcome is unknown, on any node. */
  readonly idempotencyKey?: string
} & (undefined extends Input ? { readonly input?: Input } : { readonly input: Input })

/** Generators of inputs, by transaction name. For `combine`, one such object for each part, by the part's name. */
export type CallArbitraries<SM> = SM extends { run: unknown; through(node: never): infer Calls }
  ? { readonly [Name in keyof Calls]?: Arbitrary<CallInput<Calls[Name]>> }
  : SM extends { readonly parts: infer Parts }
    ? { readonly [Name in keyof Parts]?: CallArbitraries<Parts[Name]> }
    : never

/** The calls that a state machine takes; `never` if it has no transactions. */
export type CallOf<SM, Path extends string = ''> = SM extends { run: unknown; through(node: never): infer Calls }
  ? { [Name in keyof Calls & string]: CallAction<`${Path}${Name}`, CallInput<Calls[Name]>> }[keyof Calls & string]
  : SM extends { readonly parts: infer Parts }
    ? { [Name in keyof Parts & string]: CallOf<Parts[Name], `${Path}${Name}/`> }[keyof Parts & string]
    : never

/** The calls that an object of generators makes. */
export type GeneratedCall<Calls, Path extends string = ''> = {
  [Name in keyof Calls & string]-?: NonNullable<Calls[Name]> extends Arbitrary<infer Input>
    ? CallAction<`${Path}${Name}`, Input>
    : GeneratedCall<NonNullable<Calls[Name]>, `${Path}${Name}/`>
}[keyof Calls & string]

/** The input of a function that `through` returns. */
type CallInput<Call> = Call extends (...args: infer Arguments) => unknown ? Arguments[0] : unknown

export type NamedArbitraries = ReadonlyMap<string, Arbitrary<unknown>>

/**
 * Returns the generators of the option `calls`, by the path of their transaction.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function namedArbitrariesOf(calls: unknown, path = ''): NamedArbitraries {
  const given = checkObject('calls', calls, 'an object of arbitraries by transaction name, { transfer: fc.… }')
  const named = Object.entries(given).flatMap(([name, value]) => {
    if (value === undefined) return []
    const isPart = isObject(value) && isPlainObject(value) && Object.values(value).every(isObject)
    if (isPart) return [...namedArbitrariesOf(value, `${path}${name}/`)]
    checkArbitrary(`calls.${path.replaceAll('/', '.')}${name}`, value)
    return [[path + name, value as Arbitrary<unknown>] as const]
  })
  return new Map(named)
}

/** @throws RaftError RAFT_INVALID_OPTION unless there is something to generate */
export function checkCommandOrCalls(command: unknown, calls: NamedArbitraries | null): void {
  if (command !== undefined) checkArbitrary('command', command)
  else if ((calls?.size ?? 0) === 0) {
    const forTransactions = 'For transactions, generate their inputs by name, with `calls: { transfer: fc.… }`'
    refuse(`command is undefined: use a fast-check arbitrary, such as fc.integer(). ${forTransactions}`)
  }
}

/** Generates a call of any of the transactions, of which there must be at least one. */
export function arbCall(fc: FastCheck, calls: NamedArbitraries): Arbitrary<CallAction> {
  const each = [...calls].map(([transaction, inputs]) =>
    inputs.map((input): CallAction => ({ type: 'call', transaction, input })),
  )
  return fc.oneof(...each)
}
