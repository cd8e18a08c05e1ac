// Compile-time types for the values that a cluster stores: which values would be rejected at run time, and that values
// read back are frozen. The compiler reports an error only where failure is certain, so `unknown`, `any`, type
// parameters, and unions with a storable member all pass.

/**
 * The type of a value that is read back: the compiler rejects assignments to its fields, and `push`, `sort` and the like on its arrays.
 * It may still be passed wherever a `V` is expected, and vice versa.
 */
export type Frozen<V> = StillAssignable<V> | { 0: V }[OnlyIfGeneric<StillAssignable<V>>]

/** An array in a frozen value. Unlike `readonly T[]` it is assignable to `T[]`. */
export interface FrozenArray<T> extends Array<T> {
  readonly [index: number]: T
  /** The number of elements. */
  readonly length: number
  /** Not allowed: copy the array first. */
  push(this: never, ...items: T[]): number
  /** Not allowed: copy the array first. */
  pop(this: never): T | undefined
  /** Not allowed: copy the array first. */
  shift(this: never): T | undefined
  /** Not allowed: copy the array first. */
  unshift(this: never, ...items: T[]): number
  /** Not allowed: copy the array first. */
  splice(this: never, start: number, deleteCount?: number, ...items: T[]): T[]
  /** Not allowed: copy the array first. */
  sort(this: never, compare?: (a: T, b: T) => number): this
  /** Not allowed: copy the array first. */
  reverse(this: never): T[]
  /** Not allowed: copy the array first. */
  fill(this: never, value: T, start?: number, end?: number): this
  /** Not allowed: copy the array first. */
  copyWithin(this: never, target: number, start: number, end?: number): this
}

/**
 * Resolves to `Then` if `V` may be plain data or is generic. Otherwise it resolves to a message that describes the
 * problem, which the compiler shows in its error.
 */
export type IfPlain<V, Then> =
  | { 0: Then }[[Fault<V>] extends [never] ? 0 : never]
  | `${Fault<V>} can't be stored: use plain data`

/**
 * A parameter type that accepts a `V` unless the argument can't be stored: `set<Given = V>(value: Plain<V, Given>)`.
 * The compiler infers `Given` from the argument, so a `Date` is rejected even where `V` is `unknown`.
 */
export type Plain<V, Given = V> = V & (IfPlain<Given, unknown> | (Given extends never ? Given : never))

/**
 * `never` for every concrete type. For a type parameter the compiler uses the constraint, 0, which lets generic code
 * pass.
 */
type OnlyIfGeneric<V> = V extends never ? 0 : never

/** In generic code the compiler uses the constraint of `Parts`, so the result stays assignable to `V`. */
type StillAssignable<V> = ReadonlyParts<V> extends infer Parts extends V ? Parts : V

type Leaf = string | number | boolean | null | undefined | Uint8Array

type ReadonlyParts<V> = V extends Leaf
  ? V
  : V extends unknown[]
    ? V[number][] extends V
      ? FrozenArray<ReadonlyParts<V[number]>>
      : V
    : V extends object
      ? { readonly [K in keyof V]: ReadonlyParts<V[K]> }
      : V

/** The reason why no `V` can be stored; `never` if some `V` can. */
type Fault<V, Depth extends 0[] = []> = 0 extends 1 & V
  ? never
  : Depth['length'] extends 6
    ? never
    : 'fits' extends Verdicts<V, Depth>
      ? never
      : Extract<Verdicts<V, Depth>, string>

/** One verdict for each member of a union. */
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
