// Notices that a state in memory has changed, cheaply enough to check around every command. It compares only the
// top-level fields of a `state` like that of `createStateMachine`, and the sizes of the collections in them.
import { isOptions } from '../option-checks.js'
import { isMap, isPlainObject, isSet } from '../values.js'

export class Outline {
  /** The name of the part that has the state. */
  readonly name: string
  readonly #state: Readonly<Record<string, unknown>>
  /** The initial fields only, which bounds the work. */
  readonly #fields: readonly string[]
  #recorded: readonly unknown[] = []

  constructor(name: string, machine: object) {
    const state: unknown = Object.getOwnPropertyDescriptor(machine, 'state')?.value
    this.name = name
    this.#state = isOptions(state) && isPlainObject(state as object) ? (state as Record<string, unknown>) : {}
    this.#fields = Object.keys(this.#state)
  }

  get isEmpty(): boolean {
    return this.#fields.length === 0
  }

  record(): void {
    this.#recorded = this.#fields.map((field) => outlineOf(this.#state[field]))
  }

  /** Returns a field that has changed since `record`, if there is one. */
  changedField(): string | undefined {
    return this.#fields.find((field, at) => !Object.is(outlineOf(this.#state[field]), this.#recorded[at]))
  }
}

function outlineOf(value: unknown): unknown {
  if (isMap(value) || isSet(value)) return value.size
  return Array.isArray(value) ? value.length : value
}
