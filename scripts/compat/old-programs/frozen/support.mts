// Helpers of the frozen programs. They don't use the library.
type IsSame<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false

/** `typeOf(value).is<T>(true)` compiles only if the value has exactly that type: not a narrower one, and not `any`. */
export const typeOf = <Actual,>(_value: Actual) => ({ is: <Expected,>(_isSame: IsSame<Actual, Expected>) => {} })

/** The free loopback addresses that the program got as its arguments. */
export const FREE_ADDRESSES: readonly string[] = process.argv.slice(2)
