// Brings the top-level fields of `initialState` into the log, so that releases may differ in them.
//
// Without `apply` and `migrations`, a field keeps its local value only until the log sets it. Beside them, every member
// has the same initial values already, and the log only adds those that an older release lacks.
import { setField } from '../../node/application/plain-data.js'
import type { DecodedState } from '../../state-machines/state-snapshot.js'
import { excessBytesOf } from '../limits.js'
import { encodeValue, reviveValue } from '../values/value-text.js'
import type { NewFields } from './batch-format.js'

type Fields = Record<string, unknown>
type Values = DecodedState['values']

export class TopLevelFields {
  /** The fields that have only a local value. The set is replaced, and never changed. */
  unset: ReadonlySet<string>
  readonly initialNames: readonly string[]
  readonly #state: Fields
  readonly #initialValues: () => Values
  readonly #isSetByLog: boolean

  /** @param isSetByLog - false beside `apply` or `migrations`, which need the initial values before any batch */
  constructor(state: object, initialValues: () => Values, isSetByLog: boolean) {
    this.#state = state as Fields
    this.initialNames = Object.keys(state)
    this.unset = new Set(isSetByLog ? this.initialNames : [])
    this.#initialValues = initialValues
    this.#isSetByLog = isSetByLog
  }

  /**
   * Returns the JSON of the `NewFields` that the log lacks; empty if there are none.
   * @param maxBytes - beside `apply` or `migrations`, the values beyond it are left out
   * @throws TypeError if a local value can't be encoded
   */
  encodeNew(logged: readonly string[], maxBytes: number): string {
    const names = this.initialNames.filter((name) => !logged.includes(name))
    if (names.length === 0) return ''
    return this.#textOf(names, this.#isSetByLog ? this.#localValues() : this.#defaultValues(names, maxBytes))
  }

  /** Sets the fields of a batch, and returns their names. */
  set(text: string): readonly string[] {
    const [names, replaces, values] = JSON.parse(text) as NewFields
    for (const [name, value] of Object.entries(reviveValue(values) as Fields)) {
      if (replaces || !Object.hasOwn(this.#state, name)) setField(this.#state, name, value)
    }
    return names
  }

  /** Removes the local values from the state, which a batch must find as it is on every member, and returns them. */
  hideLocalValues(): Values {
    const local = this.#localValues()
    for (const name of local.keys()) Reflect.deleteProperty(this.#state, name)
    return local
  }

  /** Puts back the local values of the fields that the log still hasn't set. */
  showLocalValues(local: Values, logged: readonly string[]): void {
    const unset = [...local].filter(([name]) => !logged.includes(name) && !Object.hasOwn(this.#state, name))
    for (const [name, value] of unset) setField(this.#state, name, value)
    this.unset = new Set(unset.map(([name]) => name))
  }

  /** Returns the fields of the state after a restore; null if the usual rule for `initialState` gives them. */
  restore({ values, fields }: DecodedState): Values | null {
    if (!this.#isSetByLog) return null
    const names = this.initialNames.filter((name) => !fields.includes(name) && !values.has(name))
    const local = new Map(names.length === 0 ? [] : [...this.#initialValues(), ...this.#localValues()])
    this.unset = new Set(names)
    return new Map([...values, ...names.map((name) => [name, local.get(name)] as const)])
  }

  /** Returns the fields that a snapshot declares. A restore gives no initial value to those that have been deleted. */
  declared(logged: readonly string[]): readonly string[] {
    return this.#isSetByLog ? logged : [...new Set([...this.initialNames, ...logged])]
  }

  #localValues(): Values {
    const names = [...this.unset].filter((name) => Object.hasOwn(this.#state, name))
    return new Map(names.map((name) => [name, this.#state[name]]))
  }

  /** Returns as many initial values as fit. A field that `apply` has deleted must not come back. */
  #defaultValues(names: readonly string[], maxBytes: number): Values {
    const values = new Map<string, unknown>()
    for (const [name, value] of this.#initialValues()) {
      if (!names.includes(name) || !Object.hasOwn(this.#state, name)) continue
      values.set(name, value)
      if (!this.#fits(names, values, maxBytes)) values.delete(name)
    }
    return values
  }

  #fits(names: readonly string[], values: Values, maxBytes: number): boolean {
    try {
      return excessOfFields(this.#textOf(names, values), maxBytes) === null
    } catch {
      // It holds a value that only `apply` can use.
      return false
    }
  }

  #textOf(names: readonly string[], values: Values): string {
    return `[${JSON.stringify(names)},${this.#isSetByLog},${encodeValue(Object.fromEntries(values))}]`
  }
}

/** Returns the size of a batch's fields if that exceeds `maxBytes`; otherwise null. A codec may escape their quotes. */
export function excessOfFields(text: string, maxBytes: number): number | null {
  return excessBytesOf(JSON.stringify(text), maxBytes)
}
