// Hashes the names of the top-level keys that `initialState` lacks. Members compare only the fields that both have, so
// keys that differ would otherwise go unnoticed.
//
// Correct members may differ in such keys: a snapshot keeps a field of another release's `initialState` permanently, and
// doesn't say where it came from. So each hash has a key that only members with the same fields of that kind share.
import { hashOfText, keysOf, mix } from './structural-hash.js'

/** A restore puts the fields of other releases before the keys that `apply` has added. This many may be such fields. */
export const MAX_INHERITED_FIELDS = 32

interface PlainState {
  /** The path of its part. */
  readonly path: string
  readonly state: object
  readonly initialFields: readonly string[]
  /** The fields that the log hasn't set, which don't count. */
  readonly unsetFields: ReadonlySet<string> | undefined
  /** Whether it may have been restored. */
  readonly hasSnapshot: boolean
}

/** Returns at most two hashes of the added keys, each with its key. */
export function addedKeyHashesOf({
  path,
  state,
  initialFields,
  unsetFields,
  hasSnapshot,
}: PlainState): [key: number, hash: number][] {
  const initialNames = new Set(initialFields)
  const names = keysOf(state)?.filter((name) => !initialNames.has(name) && unsetFields?.has(name) !== true) ?? []
  if (names.length === 0) return []
  const scope = [hashOfText(path), hashOfNames(initialFields), names.length].reduce(mix)
  const keys = hasSnapshot ? [] : [mix(scope, 0)]
  if (names.length > MAX_INHERITED_FIELDS) keys.push(mix(mix(scope, 1), hashOfNames(oldestOf(names))))
  const hash = hashOfNames(names)
  return keys.map((key) => [key >>> 0, hash])
}

function hashOfNames(names: readonly string[]): number {
  return names.reduce((sum, name) => (sum + hashOfText(name)) | 0, 0)
}

function oldestOf(names: readonly string[]): readonly string[] {
  // An object lists integer keys first, whenever they were added.
  const firstOther = names.findIndex((name) => !/^\d+$/.test(name))
  const start = Math.max(0, firstOther)
  return names.slice(start, start + MAX_INHERITED_FIELDS)
}
