// One named database as a sequential object, for the linearizability checker and the ledger. It shares no code with
// the library.
import type { LinearizabilityModel } from '../../../../dist/testing/linearizability/model.js'

export type Contents = Readonly<Record<string, string>>
export type Entry = readonly [key: string, value: string]
/** A key with its value; null if it is missing or deleted. */
export type Pair = readonly [key: string, value: string | null]

export interface KeyRange {
  readonly gt?: string
  readonly gte?: string
  readonly lt?: string
  readonly lte?: string
  readonly reverse?: boolean
  readonly limit?: number
}

/** The subclass's command. It replaces a value, then reads `range` if there is one and deletes the last key of it. */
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

/** What was read, or whether a write's conditions held. */
export type Output = readonly Pair[] | boolean

export const LEVEL_MODEL: LinearizabilityModel<Contents, Input, Output> = {
  init: () => ({}),
  key: ({ database }) => database,
  step: (contents, input, output) => {
    const due = outcomeOf(contents, input)
    return output === undefined || isSame(output, due.output) ? withWrites(contents, due.writes) : null
  },
  effect: ({ type }, output) => (type === 'read' || type === 'range' || output === false ? 'none' : 'depends'),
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
