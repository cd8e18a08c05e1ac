// Encodes a state as it was at one moment, while commands continue to change it (H52). Everything outside the large
// Maps is saved at that moment, and a record in a large Map when it is first handed out. So whatever `apply` can reach
// is either saved or a guarded Map. Where that can't be kept up, the encoding finishes first.
import type { Steps } from '../node/application/steps.js'
import { isBytes } from '../base/values.js'
import { guardMap } from './map-guard.js'
import { encodeTable, type PathOptions, type Row, rowOf } from './state-table.js'

/** A Map with fewer entries is saved with all its records, so that a loop over it doesn't end the steps. */
export const LARGE_MAP_SIZE = 256
/**
 * The most that is saved in one go; more would block about as long as encoding it. A key, a field's value or an array's
 * element costs 1. The entries of a Map or a Set are free, because they are copied far faster.
 */
export const MAX_SAVE_COST = 250_000
export const OBJECT_COST = 5

interface EncodingOptions extends PathOptions {
  /** 0 lets the test harness find a violation of the rule in a tiny state. @defaultValue `LARGE_MAP_SIZE` */
  readonly minGuardedSize?: number
}

export class ConcurrentEncoding {
  /** Null while steps remain. */
  #outcome: { readonly pieces: readonly Uint8Array[] } | { readonly error: unknown } | null = null
  readonly #saved = new Map<object, Row>()
  readonly #unguards: (() => void)[] = []
  readonly #steps: Steps<readonly Uint8Array[]>
  readonly #onOneStep: (reason: string) => void
  readonly #minGuardedSize: number

  constructor(state: object, onOneStep: (reason: string) => void, options: EncodingOptions = {}) {
    this.#onOneStep = onOneStep
    this.#minGuardedSize = options.minGuardedSize ?? LARGE_MAP_SIZE
    this.#steps = encodeTable(state, options, this.#saved)
    this.#save([state], 'the state')
  }

  /** Encodes one step, and returns whether the encoding has ended. Never throws, because it also runs within `apply`. */
  step(): boolean {
    if (this.#outcome !== null) return true
    try {
      const { done, value } = this.#steps.next()
      if (done === true) this.#end({ pieces: value })
    } catch (error) {
      this.abandon(error)
    }
    return this.#outcome !== null
  }

  /** Encodes whatever remains, and returns the table. @throws what `encodeTable` throws, or the reason to abandon it */
  finish(): readonly Uint8Array[] {
    while (!this.step());
    const outcome = this.#outcome as { readonly pieces?: readonly Uint8Array[]; readonly error?: unknown }
    if (outcome.pieces === undefined) throw outcome.error
    return outcome.pieces
  }

  /** Removes the guards, unless the encoding has ended already. */
  readonly abandon = (error?: unknown): void => this.#end({ error })

  #end(outcome: { readonly pieces: readonly Uint8Array[] } | { readonly error: unknown }): void {
    this.#outcome ??= outcome
    for (const unguard of this.#unguards.splice(0)) unguard()
    this.#saved.clear()
  }

  /** Saves what `pending` leads to without entering a guarded Map. @param subject - what a warning calls it */
  #save(pending: unknown[], subject: string): void {
    let cost = 0
    while (pending.length > 0) {
      const value = pending.pop()
      if (typeof value !== 'object' || value === null || this.#saved.has(value)) continue
      const row = tryRowOf(value)
      if (row === null) return this.#finishNow(`${subject} holds a value that isn't plain data`)
      const { kind, contents } = row
      cost += OBJECT_COST + (kind === 'Map' || kind === 'Set' ? 0 : contents.length)
      if (cost > MAX_SAVE_COST) return this.#finishNow(`${subject} has too much data outside large Maps`)
      this.#saved.set(value, isBytes(value) ? { kind, contents: [new Uint8Array(value)] } : row)
      if (kind === 'Map' && contents.length >= 2 * this.#minGuardedSize && canBeGuarded(value)) {
        this.#guard(value, contents)
      } else {
        for (const each of contents) if (typeof each === 'object') pending.push(each)
      }
    }
  }

  #guard(map: object, contents: readonly unknown[]): void {
    const unguard = guardMap(map, (method, key) => {
      if (method === 'get') this.#save([Map.prototype.get.call(map, key)], 'a record')
      // Only the harness guards a small Map. If that ended the steps, it would hide a violation in another Map.
      else if (contents.length < 2 * LARGE_MAP_SIZE) this.#save([...contents], 'a Map')
      else this.#finishNow(`${String(method)} was called on a large Map`)
    })
    this.#unguards.push(unguard)
  }

  #finishNow(reason: string): void {
    while (!this.step());
    this.#onOneStep(reason)
  }
}

/** Returns null for anything but plain data, even a revoked proxy, because an error in `apply` would stop the node. */
function tryRowOf(value: object): Row | null {
  try {
    const row = rowOf(value)
    return typeof row === 'string' ? null : row
  } catch {
    return null
  }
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
