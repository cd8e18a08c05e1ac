// Compile-time types for the values that a cluster stores: which values would be rejected at run time. The compiler
// reports an error only where failure is certain, so `unknown`, `any`, type parameters, and unions with a storable
// member all pass.

/**
 * A value that is read back. It is frozen at run time, so changing it throws: copy it first. The compiler can't check
 * that, because `structuredClone` and `Object.assign` would pass a read-only type on to the copy.
 */
export type Frozen<V> = V

/**
 * Evaluates to `Then` unless values of type `V` certainly can't be stored; a generic `V` passes. For an unstorable
 * type, it evaluates to a string literal that describes the problem, which the compiler shows in its error.
 */
export type IfPlain<V, Then> =
  { 0: Then }[[Fault<V>] extends [never] ? 0 : never] | `${Fault<V>} can't be stored: use plain data`

/**
 * A parameter type that accepts a `V` unless the argument can't be stored: `set<Given = V>(value: Plain<V, Given>)`.
 * The compiler infers `Given` from the argument, so a `Date` is rejected even where `V` is `unknown`.
 */
export type Plain<V, Given = V> = V & (IfPlain<Given, unknown> | (Given extends never ? Given : never))

type Leaf = string | number | boolean | null | undefined | Uint8Array

/** A message that explains why no value of type `V` can be stored, or `never` if some value of that type can. */
type Fault<V, Depth extends 0[] = []> = 0 extends 1 & V
  ? never
  : Depth['length'] extends 6
    ? never
    : 'fits' extends Verdicts<V, Depth>
      ? never
      : Extract<Verdicts<V, Depth>, string>

/**
 * Evaluates to `'fits'` if `V` can be stored, or else to a description of the problem. A union gives one result per
 * member.
 */
type Verdicts<V, Depth extends 0[]> = V extends Leaf
  ? 'fits'
  : V extends bigint
    ? 'a bigint'
    : V extends symbol
      ? 'a symbol'
      : V extends (...values: never[]) => unknown
        ? 'a function, or an object with methods,'
        : V extends Date
          ? 'a Date'
          : V extends ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>
            ? 'a Map or a Set'
            : V extends readonly unknown[]
              ? OrFits<Fault<V[number], [...Depth, 0]>>
              : OrFits<
                  { [K in keyof V]-?: IsOptional<V, K> extends true ? never : Fault<V[K], [...Depth, 0]> }[keyof V]
                >

/** Detects an optional field. Without `strictNullChecks`, the field's type doesn't show that. */
type IsOptional<V, K extends keyof V> = string extends K ? false : object extends Pick<V, K> ? true : false

type OrFits<Faults> = [Faults] extends [never] ? 'fits' : Faults
