// Divides a plain state into JSON lines for `diff`, one for each record, in an order that depends only on the contents.
// It goes breadth first, so that a record which others refer to is printed in its own Map, not below one of them. Pure.
//
// Lines are sorted by depth and path, and an array keeps its order. In a path, `$key` and `$valueOf` stand for a key that
// is too large or cyclic and for its value, `$duplicate` for a further key with the same contents, and `$id` for the long
// path of the line with that `id`. In a value, `$ref` is the path at which an object has been printed.
import { type Collection, collectionOf, entriesOf, hashOf, leafText, PlainJson } from './plain-json.js'

/**
 * Large objects with equal contents are printed this often, and then referred to. If it were once, a change to one of two
 * equal Maps would show all records of the other as new.
 */
const MAX_COPIES = 4
/** A longer path is continued under an id. Otherwise the output of a chain of objects would grow quadratically. */
const MAX_PATH_LENGTH = 200

/** The keys that lead from the state to a value, as JSON with commas between them. */
type Path = string

/** A collection whose entries get lines of their own. */
interface Pending {
  readonly collection: object
  readonly type: Collection
  readonly path: Path
}

interface Row {
  /** The last key of its path, as JSON. */
  readonly key: string
  readonly value: unknown
}

export class PlainLines {
  readonly #json = new PlainJson()
  readonly #name: string
  readonly #state: object
  /** Where each large object was first printed: a cyclic one by its identity, and any other by its hash. */
  readonly #printed = new Map<object | string, { readonly path: Path; count: number }>()
  readonly #pending: Pending[] = []

  constructor(name: string, state: object) {
    this.#name = JSON.stringify(name)
    this.#state = state
    this.#printed.set(state, { path: '', count: 1 })
    this.#pending.push({ collection: state, type: 'Object', path: '' })
  }

  /** May be iterated once. */
  *[Symbol.iterator](): Generator<string, void> {
    // The list grows during the loop.
    for (const parent of this.#pending) {
      let previousKey = ''
      let duplicateCount = 0
      for (const { key, value } of this.#rowsOf(parent)) {
        // Different objects with equal contents can be keys of one Map or Set.
        duplicateCount = key === previousKey ? duplicateCount + 1 : 0
        previousKey = key
        const uniqueKey = duplicateCount === 0 ? key : `{"$duplicate":[${duplicateCount},${key}]}`
        const path = parent.path === '' ? uniqueKey : `${parent.path},${uniqueKey}`
        yield `{"state":${this.#name},"path":[${path}],${this.#place(value, path, parent)}}`
      }
    }
  }

  #rowsOf({ collection, type }: Pending): readonly Row[] {
    const rows: Row[] = []
    for (const [key, value] of entriesOf(collection, type)) {
      const text = this.#json.text(key) ?? this.#referenceTo(key as object)
      if (text !== null) {
        rows.push({ key: text, value })
        continue
      }
      // A key that is too large for a path is printed like a value.
      const { hash } = this.#json.summary(key as object)
      rows.push({ key: `{"$key":"${hash}"}`, value: key })
      if (type === 'Map') rows.push({ key: `{"$valueOf":"${hash}"}`, value })
    }
    if (type === 'Array') return rows
    return rows.sort((a, b) => compare(a.key, b.key) || compare(this.#sortText(a), this.#sortText(b)))
  }

  #sortText({ value }: Row): string {
    return this.#json.text(value) ?? this.#referenceTo(value as object) ?? this.#json.summary(value as object).hash
  }

  /** Returns null unless the object is cyclic, and has been printed. */
  #referenceTo(large: object): string | null {
    const first = this.#printed.get(large)
    return first === undefined ? null : referenceText(first.path)
  }

  /** Returns the properties of a line that follow its path, and queues a collection that needs further lines. */
  #place(value: unknown, path: Path, parent: Pending): string {
    const text = this.#json.text(value)
    const type = collectionOf(value)
    const holdsRecords = parent.collection === this.#state || (parent.type === 'Object' && isKeyed(type))
    if (text !== null && (type === null || !holdsRecords)) return `"value":${text}`
    const id = path.length > MAX_PATH_LENGTH ? hashOf([path]) : null
    const shortPath = id === null ? path : `{"$id":"${id}"}`
    const firstPath = text === null ? this.#countCopy(value as object, shortPath) : null
    if (firstPath !== null) return `"value":${referenceText(firstPath)}`
    const idText = id === null ? '' : `"id":"${id}",`
    if (type === null) return `${idText}"value":${leafText(value)}`
    this.#pending.push({ collection: value as object, type, path: shortPath })
    return `${idText}"type":"${type}"`
  }

  /** Returns the path of the first copy of a large object, or null if the object is to be printed here. */
  #countCopy(large: object, path: Path): Path | null {
    const { hash, isCyclic } = this.#json.summary(large)
    const identity = isCyclic ? large : hash
    const copies = this.#printed.getOrInsert(identity, { path, count: 0 })
    copies.count += 1
    return copies.count > (isCyclic ? 1 : MAX_COPIES) ? copies.path : null
  }
}

function isKeyed(type: Collection | null): boolean {
  return type === 'Map' || type === 'Set'
}

function referenceText(path: Path): string {
  return `{"$ref":[${path}]}`
}

/** Compares by code unit, because the order of a locale differs between machines. */
function compare(a: string, b: string): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}
