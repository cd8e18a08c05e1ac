// Describes the effects of `effects-format.ts` for an operator, without the state. Only `dump` and `export` use this,
// because it shows users' data.
import { CellReader, readPrimitive } from '../values/cell-reader.js'
import { type Cell, TAGS } from '../values/cells.js'
import { SHAPES, type Shape } from '../views/tables.js'
import type { Change, KeyedChange, ListChange, ParsedEffects } from './effects-format.js'

/** One change. In a value, `{ sameAs: path }` stands for the object that was at that path before the transaction. */
export type EffectDescription =
  | { readonly path: string; readonly set: unknown }
  | { readonly path: string; readonly delete: true }
  | { readonly path: string; readonly add: unknown }
  | { readonly path: string; readonly start: number; readonly deleteCount: number; readonly insert: unknown[] }

interface Target {
  /** Empty for the state itself. */
  readonly path: string
  readonly shape: Shape
}

const IDENTIFIER = /^[A-Za-z_$][\w$]*$/

/**
 * Lists the changes, such as `{ path: "accounts['ann'].cents", set: 5 }`. Paths and indexes refer to the state before
 * the transaction.
 * @param parsed - the result of `JSON.parse` for the text of the effects, which this consumes
 */
export function describeEffects(parsed: unknown): EffectDescription[] {
  const [, paths, changes, rows] = parsed as ParsedEffects
  const targets: Target[] = [{ path: '', shape: SHAPES.fields }]
  for (let at = 0; at < paths.length; at += 3) {
    const path = pathOf(targets[paths[at] as number] as Target, paths[at + 1])
    targets.push({ path, shape: paths[at + 2] as Shape })
  }
  const references = targets.map(({ path }) => ({ sameAs: path }))
  const reader = new CellReader(rows, references)
  return changes.flatMap((change) => describeChange(change, targets[change[0]] as Target, reader))
}

function describeChange(change: Change, target: Target, reader: CellReader): EffectDescription[] {
  const { path, shape } = target
  if (shape === SHAPES.date || shape === SHAPES.bytes) {
    return [{ path, set: reader.read([shape === SHAPES.date ? TAGS.Date : TAGS.Uint8Array, change[1]]) }]
  }
  const entries = describeEntries(change[1] as Cell[], target, reader)
  if (shape !== SHAPES.list) {
    const deletedKeys = (change as KeyedChange)[2] ?? []
    return [...deletedKeys.map((key) => ({ path: pathOf(target, key), delete: true as const })), ...entries]
  }
  const splices = (change as ListChange)[2].map(([start, deleteCount, ...cells]) => {
    return { path, start, deleteCount, insert: cells.map((cell) => reader.read(cell)) }
  })
  return [...entries, ...splices]
}

function describeEntries(entries: readonly Cell[], target: Target, reader: CellReader): EffectDescription[] {
  const descriptions: EffectDescription[] = []
  for (let at = 0; at < entries.length; at += 2) {
    if (target.shape === SHAPES.set) descriptions.push({ path: target.path, add: readPrimitive(entries[at]) })
    else descriptions.push({ path: pathOf(target, entries[at]), set: reader.read(entries[at + 1]) })
  }
  return descriptions
}

function pathOf({ path, shape }: Target, keyCell: Cell | undefined): string {
  const key = readPrimitive(keyCell)
  if (typeof key !== 'string') return `${path}[${String(key)}${typeof key === 'bigint' ? 'n' : ''}]`
  if (shape === SHAPES.fields && IDENTIFIER.test(key)) return path === '' ? key : `${path}.${key}`
  // JSON escapes control characters and lone surrogates.
  const escaped = JSON.stringify(key).slice(1, -1).replaceAll('\\"', '"').replaceAll("'", "\\'")
  return `${path}['${escaped}']`
}
