// Lets an option keep its former name. The `deprecated.ts` of each entry point lists its renames.
import { isOptions, refuse } from './option-checks.js'

export interface Rename {
  readonly from: string
  readonly to: string
  /** Former values and their replacements, if those were renamed too. */
  readonly values?: ReadonlyMap<unknown, unknown>
}

/**
 * Returns the options with the current names only. Anything that isn't an object is left for the caller to reject.
 * @throws RaftError RAFT_INVALID_OPTION if an option is given under both names with different values
 */
export function renameOptions<Options>(given: Options, renames: readonly Rename[]): Options {
  if (!isOptions(given) || !renames.some(({ from }) => from in given)) return given
  const source = given as Readonly<Record<string, unknown>>
  const renamed: Record<string, unknown> = { ...source }
  for (const rename of renames) {
    delete renamed[rename.from]
    const value = renamedValue(source, rename)
    if (value !== undefined) renamed[rename.to] = value
  }
  if (Object.getPrototypeOf(given) === Object.prototype) return renamed as Options
  // Read the remaining options from the original class instance, because they may be getters that need it as `this`.
  return Object.setPrototypeOf(renamed, new Proxy({}, { get: (_, key) => Reflect.get(given, key) })) as Options
}

/**
 * Returns the value of one option, under whichever name it was given.
 * @throws RaftError RAFT_INVALID_OPTION if it is given under both names with different values
 */
export function renamedValue(given: object, { from, to, values }: Rename): unknown {
  const former: unknown = Reflect.get(given, from)
  const current: unknown = Reflect.get(given, to)
  if (former === undefined) return current
  const translated = values?.get(former) ?? former
  if (current !== undefined && !isSame(current, translated)) {
    refuse(`${to} and its deprecated name ${from} are both given, with different values: remove ${from}`)
  }
  return translated
}

function isSame(one: unknown, other: unknown): boolean {
  if (!Array.isArray(one) || !Array.isArray(other)) return one === other || Object.is(one, other)
  return one.length === other.length && one.every((each, at) => each === other[at])
}
