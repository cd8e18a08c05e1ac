// Finds state machines whose `disk` property implements only part of `StateDisk`. A node ignores most such properties,
// because a state machine may use the name `disk` for something else.
import { nameOfPart, partsByPath } from './parts.js'

const METHODS = ['open', 'commit', 'close'] as const

export interface IgnoredDisk {
  /** A message that names the missing methods and the fix. */
  readonly text: string
  /**
   * False if the `disk` property might be something other than an attempt at a `StateDisk`, such as a database with
   * `open` and `close`.
   */
  readonly isMistake: boolean
}

/**
 * Returns the incomplete `disk` properties of a state machine and, if it was made by `combine`, of its sub-state
 * machines.
 */
export function findIgnoredDisks(machine: object): readonly IgnoredDisk[] {
  return [...partsByPath(machine)].flatMap(([path, part]) => ignoredDiskOf(part, nameOfPart(path)))
}

function ignoredDiskOf({ disk }: { readonly disk?: unknown }, owner: string): readonly IgnoredDisk[] {
  if (typeof disk !== 'object' || disk === null) return []
  const missing = METHODS.filter((method) => typeof (disk as Record<string, unknown>)[method] !== 'function')
  if (missing.length === 0 || missing.length === METHODS.length) return []
  const text =
    `the \`disk\` of ${owner} has no method ${missing.map((name) => `\`${name}\``).join(' or ')}, so a node ignores it and ` +
    'never opens or commits it: implement `open`, `commit` and `close`, or rename the member if it is something else'
  return [{ text, isMistake: missing.length === 1 && missing[0] !== 'commit' }]
}
