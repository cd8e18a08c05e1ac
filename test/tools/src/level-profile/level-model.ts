// A sequential model of one named database, used by the linearizability checker and to compute the expected contents.
// The model shares no code with the library.
import type { LinearizabilityModel } from '../../../../dist/testing/linearizability/model.js'

export type Contents = Readonly<Record<string, string>>
export type Entry = readonly [key: string, value: string]
/** A key with its value. The value is null if the key is missing or deleted. */
export type Pair = readonly [key: string, value: string | null]

export interface KeyRange {
  readonly gt?: string
  readonly gte?: string
  readonly lt?: string
  readonly lte?: string
  readonly reverse?: boolean
  readonly limit?: number
}

/**
 * The custom command of the LevelState subclass. It replaces a value, then reads `range` if given and deletes the last
 * key in that range.
 */
export interface OwnCommand {
  readonly type: 'command'
  readonly database: string
  readonly key: string
  readonly value: string
  readonly range: KeyRange | null
}

export interface Write {
  readonly type: 'write'
  readonly database: string
  readonly conditions: readonly Pair[]
  readonly writes: readonly Pair[]
}

export type Input =
  | { readonly type: 'read'; readonly database: string; readonly keys: readonly string[] }
  | { readonly type: 'range'; readonly database: string; readonly range: KeyRange }
  | Write
  | OwnCommand

/** The output of a call: the pairs that it read, or whether the conditions of a write held. */
export type Output = readonly Pair[] | boolean

/** A write or a command in the log, and the contents of its database afterwards. */
export interface LogStep {
  readonly signature: string
  readonly contents: Contents
}

/**
 * Returns a model that accepts each database's writes and commands only in log order. The model's state is the number
 * of writes and commands accepted so far. Any history that this model accepts is linearizable. Fixing the order spares
 * the checker from trying every order of concurrent writes, which would take factorial time.
 */
export function logOrderModel(
  stepsByDatabase: ReadonlyMap<string, readonly LogStep[]>,
): LinearizabilityModel<number, Input, Output> {
  return {
    init: () => 0,
    key: ({ database }) => database,
    step: (taken, input, output) => {
      const steps = stepsByDatabase.get(input.database) ?? []
      if (isChange(input) && steps[taken]?.signature !== signatureOf(input)) return null
      const due = outcomeOf(steps[taken - 1]?.contents ?? {}, input)
      if (output !== undefined && !isSame(output, due.output)) return null
      return isChange(input) ? taken + 1 : taken
    },
    effect: (input) => (isChange(input) ? 'depends' : 'none'),
  }
}

export function isChange(input: Input): input is Write | OwnCommand {
  return input.type === 'write' || input.type === 'command'
}

/** Identifies a call in the log. Values are unique, so only plain deletions of one key share a signature. */
export function signatureOf(input: Write | OwnCommand): string {
  return JSON.stringify([input.database, input.type === 'write' ? input.writes : input.value])
}

export function outcomeOf(contents: Contents, input: Input): { output: Output; writes: readonly Pair[] } {
  const pairOf = (key: string): Pair => [key, contents[key] ?? null]
  switch (input.type) {
    case 'read':
      return { output: input.keys.map(pairOf), writes: [] }
    case 'range':
      return { output: entriesIn(contents, input.range), writes: [] }
    case 'write': {
      const holds = input.conditions.every(([key, value]) => pairOf(key)[1] === value)
      return { output: holds, writes: holds ? input.writes : [] }
    }
    case 'command': {
      const put: Pair = [input.key, input.value]
      const entries = input.range === null ? [] : entriesIn(withWrites(contents, [put]), input.range)
      const deleted = entries.slice(-1).map(([key]): Pair => [key, null])
      return { output: [pairOf(input.key), ...entries], writes: [put, ...deleted] }
    }
  }
}

export function withWrites(contents: Contents, writes: readonly Pair[]): Contents {
  if (writes.length === 0) return contents
  const next = new Map(Object.entries(contents))
  for (const [key, value] of writes) {
    if (value === null) next.delete(key)
    else next.set(key, value)
  }
  return Object.fromEntries(next)
}

export function entriesIn(contents: Contents, { gt, gte, lt, lte, reverse, limit }: KeyRange = {}): readonly Entry[] {
  const isAbove = (key: string): boolean => (gt === undefined || key > gt) && (gte === undefined || key >= gte)
  const isBelow = (key: string): boolean => (lt === undefined || key < lt) && (lte === undefined || key <= lte)
  const entries = Object.entries(contents).filter(([key]) => isAbove(key) && isBelow(key))
  entries.sort(([one], [other]) => (one < other ? -1 : 1))
  return (reverse === true ? entries.reverse() : entries).slice(0, limit)
}

export function isSame(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other)
}
