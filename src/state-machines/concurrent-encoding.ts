// Encodes a state as it was at one moment, while commands continue to change it (H52). Everything outside the large
// Maps is saved at that moment, and a record in one when it is first handed out, each time up to the next large Maps. So whatever
// `apply` can reach is either saved or inside a guarded Map.
//
// The guards stay for the whole encoding, not only during `apply`, which a wrapper may replace. What can't be guarded
// is saved however large it is, because finishing the snapshot first would cost the whole state. Commands don't wait
// for the encoding, because beside a busy application they would time out.
import { sizeOf } from '../node/application/plain-data.js'
import type { Steps } from '../node/application/steps.js'
import { isBytes, isObject } from '../base/values.js'
import { guardMap } from './map-guard.js'
import { SavedRows } from './saved-rows.js'
import { encodeTable, isBinary, type Row, rowOf, segmentOfField, type TableOptions } from './state-table.js'

/**
 * Saving more than this in one step is reported. A key, a field's value or an array's element costs 1. The entries of a
 * Map or a Set are free, because they are copied far faster.
 */
export const MAX_SAVE_COST = 250_000
export const OBJECT_COST = 5
const BYTE_COST = 1 / 256
/** A guard takes about as long as saving this much. */
const GUARD_COST = 50
/**
 * A Map whose contents cost at most this much is saved with them, and isn't guarded. V8 keeps about 450 bytes for each Map
 * that was ever guarded, which would double a state of tiny ones.
 */
export const MAX_SMALL_COST = 256
/** How many Maps lose their guard in one step. */
const UNGUARDS_PER_STEP = 256

interface EncodingOptions extends TableOptions {
  /**
   * Called if an iterator that a guarded Map has returned is used after the encoding. With it, every Map is guarded, however
   * small. Only for the test harness, because an asynchronous query may do that.
   */
  readonly onLateUse?: () => void
}

type Outcome = { readonly pieces: readonly Uint8Array[] } | { readonly error: unknown }

export class ConcurrentEncoding {
  /** Null while rows remain to be encoded. */
  #outcome: Outcome | null = null
  #saved = new SavedRows()
  readonly #unguards: (() => void)[] = []
  readonly #steps: Steps<readonly Uint8Array[]>
  readonly #onOneStep: (reason: string) => void
  readonly #options: EncodingOptions

  constructor(state: object, onOneStep: (reason: string) => void, options: EncodingOptions = {}) {
    this.#onOneStep = onOneStep
    this.#options = options
    this.#steps = encodeTable(state, options, (value) => this.#saved.get(value))
    this.#saveFields(state)
  }

  /** Runs one step, and returns whether the encoding has ended. Never throws. */
  step(): boolean {
    if (this.#outcome === null) this.#encodeStep()
    if (this.#outcome === null) return false
    for (const unguard of this.#unguards.splice(-UNGUARDS_PER_STEP)) unguard()
    return this.#unguards.length === 0
  }

  /** Encodes whatever remains, and returns the table. @throws what `encodeTable` throws, or the reason to abandon it */
  finish(): readonly Uint8Array[] {
    while (!this.step());
    const outcome = this.#outcome as Outcome
    if ('error' in outcome) throw outcome.error
    return outcome.pieces
  }

  /** Ends the encoding, unless it has ended already, and removes the guards. */
  readonly abandon = (error?: unknown): void => {
    this.#end({ error })
    while (!this.step());
  }

  #encodeStep(): void {
    try {
      const { done, value } = this.#steps.next()
      if (done === true) this.#end({ pieces: value })
    } catch (error) {
      this.#end({ error })
    }
  }

  #end(outcome: Outcome): void {
    this.#outcome ??= outcome
    this.#saved = new SavedRows()
  }

  /** Saves the state field by field, so that a report can name the largest. */
  #saveFields(state: object): void {
    const ownRow = this.#saveRow(state)
    const contents = (this.#options.rootRow ?? ownRow)?.contents ?? []
    let totalCost = 0
    let largest = { field: '', cost: 0 }
    for (let at = 0; at < contents.length; at += 2) {
      const field = contents[at] as string
      const cost = 2 + this.#save(contents[at + 1], field)
      totalCost += cost
      if (cost > largest.cost) largest = { field, cost }
    }
    this.#checkCost(totalCost, largest.field)
  }

  /** Saves what a value leads to without entering a guarded Map, and returns the cost. */
  #save(root: unknown, field: string): number {
    const pending = [root]
    let cost = 0
    while (pending.length > 0) {
      const value = pending.pop()
      const row = isObject(value) ? this.#saveRow(value) : null
      if (row === null) continue
      cost += costOf(row)
      if (row.kind === 'Map' && this.#tryGuard(value as object, row, field)) cost += GUARD_COST
      else if (!isBytes(value)) for (const each of row.contents) if (isObject(each)) pending.push(each)
    }
    return cost
  }

  /**
   * Returns null if the object was saved before, or isn't plain data. Such an object either fails the snapshot, or was
   * stored after it began, and then leads only to what has been handed out.
   */
  #saveRow(value: object): Row | null {
    if (this.#saved.has(value)) return null
    try {
      const row = rowOf(value, this.#options.showsKeys)
      const isPlain = typeof row !== 'string'
      this.#saved.add(value, isPlain && isBytes(value) ? { kind: row.kind, contents: [new Uint8Array(value)] } : row)
      return isPlain ? row : null
    } catch {
      // It can't be read, like a revoked proxy, and an error in `apply` would stop the node.
      return null
    }
  }

  #tryGuard(map: object, { contents }: Row, field: string): boolean {
    const { onLateUse } = this.#options
    const isNeeded = onLateUse !== undefined || (contents.some(isObject) && !this.#isSmall(contents))
    if (!isNeeded || !canBeGuarded(map)) return false
    const unguard = guardMap(map, (value) => {
      if (this.#outcome !== null) onLateUse?.()
      else if (isObject(value)) this.#checkCost(this.#save(value, field), field)
    })
    this.#unguards.push(unguard)
    return true
  }

  /** Whether saving what these values lead to is cheap. It reads no more than that. */
  #isSmall(values: readonly unknown[]): boolean {
    let cost = values.length
    // The list grows during the loop.
    const lists = [values]
    try {
      for (const list of lists) {
        for (const value of list) {
          if (cost > MAX_SMALL_COST) return false
          if (!isObject(value) || this.#saved.has(value)) continue
          const leastCost = isBytes(value) ? value.length * BYTE_COST : sizeOf(value)
          const row = leastCost > MAX_SMALL_COST ? null : rowOf(value)
          if (row === null || typeof row === 'string') return false
          cost += OBJECT_COST + row.contents.length
          if (!isBytes(value)) lists.push(row.contents)
        }
      }
    } catch {
      // It can't be read, which the encoding reports.
      return false
    }
    return cost <= MAX_SMALL_COST
  }

  #checkCost(cost: number, field: string): void {
    if (cost <= MAX_SAVE_COST) return
    this.#onOneStep(
      `state${segmentOfField(field, this.#options)} has too much data outside Maps, which is copied in one step: ` +
        'keep its records in a Map that is neither frozen nor behind a proxy',
    )
  }
}

function costOf({ kind, contents }: Row): number {
  if (kind === 'Map' || kind === 'Set') return OBJECT_COST
  return OBJECT_COST + (isBinary(kind) ? (contents[0] as Uint8Array).length * BYTE_COST : contents.length)
}

/** A proxy can't, because it may hand out records without calling the methods that are defined on it. */
function canBeGuarded(map: object): boolean {
  try {
    Map.prototype.has.call(map, null)
    return Object.isExtensible(map)
  } catch {
    return false
  }
}
