// A sequential model of one named database: a map whose keys may expire. It shares no code with the library.

interface Item {
  readonly value: string
  /** In log time; Infinity if the key doesn't expire. */
  readonly expiresAt: number
}

export type Contents = ReadonlyMap<string, Item>
export type Entry = readonly [key: string, value: string]
/** A key with its value. The value is null if the key is missing or deleted. */
export type Pair = readonly [key: string, value: string | null]
/** A put or a deletion. An `update` without `ttlMs` keeps the key's expiry. */
export type Edit = readonly [key: string, value: string | null, ttlMs?: number | 'kept' | undefined]

export interface KeyRange {
  /** The prefix of a sublevel. Keys and bounds include it. */
  readonly prefix?: string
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
  readonly writes: readonly Edit[]
}

export type Read =
  | { readonly type: 'read'; readonly database: string; readonly keys: readonly string[] }
  | { readonly type: 'range' | 'keys'; readonly database: string; readonly range: KeyRange }

export interface Clear {
  readonly type: 'clear'
  readonly database: string
  readonly range: KeyRange
}

export type Input = Read | Write | OwnCommand | Clear

/** The output of a call: the pairs that it read, or whether the conditions of a write held. */
export type Output = readonly Pair[] | boolean

/** Every value is unique in a run, and this many characters show that. */
const UNIQUE_LENGTH = 12

/** Identifies a call in the log. Only plain deletions of one key share a signature. */
export function signatureOf(input: Write | OwnCommand): string {
  const what = input.type === 'write' ? input.writes.map(([key, value]) => [key, value]) : input.value
  return `${input.database} ${brief(what)}`
}

/** Formats keys, values or calls, with long values cut. */
export function brief(data: unknown): string {
  return JSON.stringify(data, (_, each: unknown) => (typeof each === 'string' ? each.slice(0, UNIQUE_LENGTH) : each))
}

export function outcomeOf(
  contents: Contents,
  input: Read | Write | OwnCommand,
): { readonly output: Output; readonly writes: readonly Edit[] } {
  const pairOf = (key: string): Pair => [key, contents.get(key)?.value ?? null]
  switch (input.type) {
    case 'read':
      return { output: input.keys.map(pairOf), writes: [] }
    case 'range':
      return { output: entriesIn(contents, input.range), writes: [] }
    case 'keys':
      return { output: entriesIn(contents, input.range).map(([key]) => [key, null]), writes: [] }
    case 'write': {
      const holds = input.conditions.every(([key, value]) => pairOf(key)[1] === value)
      return { output: holds, writes: holds ? input.writes : [] }
    }
    case 'command': {
      const put: Edit = [input.key, input.value]
      const entries = input.range === null ? [] : entriesIn(withWrites(contents, [put], 0), input.range)
      const deleted = entries.slice(-1).map(([key]): Edit => [key, null])
      return { output: [pairOf(input.key), ...entries], writes: [put, ...deleted] }
    }
  }
}

/** @param now - the log time at which the times to live begin */
export function withWrites(contents: Contents, writes: readonly Edit[], now: number): Contents {
  const next = new Map(contents)
  for (const [key, value, ttlMs = Infinity] of writes) {
    const expiresAt = ttlMs === 'kept' ? (next.get(key)?.expiresAt ?? Infinity) : Math.ceil(now + ttlMs)
    if (value === null) next.delete(key)
    else next.set(key, { value, expiresAt })
  }
  return next
}

export function entriesIn(contents: Contents, range: KeyRange = {}): readonly Entry[] {
  const keys = [...contents.keys()].filter((key) => isIn(range, key)).sort()
  if (range.reverse === true) keys.reverse()
  return keys.slice(0, range.limit).map((key) => [key, (contents.get(key) as Item).value])
}

export function isIn({ prefix = '', gt, gte, lt, lte }: KeyRange, key: string): boolean {
  const isAbove = (gt === undefined || key > gt) && (gte === undefined || key >= gte)
  return key.startsWith(prefix) && isAbove && (lt === undefined || key < lt) && (lte === undefined || key <= lte)
}

/** Compares primitives, or arrays of them at any depth. */
export function isSame(one: unknown, other: unknown): boolean {
  if (!Array.isArray(one) || !Array.isArray(other)) return one === other
  return one.length === other.length && one.every((each, at) => isSame(each, other[at]))
}
