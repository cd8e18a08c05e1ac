// The records of `records.ts`, grouped in the ways of a service with many tenants.
import type { PlainStateMachine } from 'helios-raft'
import type { Library } from './library.js'
import { filledRecords, numberOf, type RecordCommand, type User } from './records.js'

export const SHAPES = ['flat', 'nested once', 'a Map for each tenant', 'an array for each tenant'] as const
export type Shape = (typeof SHAPES)[number]

const TENANT_COUNT = 250
const PAGE_SIZE = 100

type Group = Map<string, User> | User[]

/** Only the field of the chosen shape holds records. */
interface State {
  readonly users: Map<string, User>
  readonly tables: { readonly users: Map<string, User> }
  readonly tenants: Map<number, Group>
}

export class ShapedRecords {
  readonly machine: PlainStateMachine<State, RecordCommand, void>
  readonly #shape: Shape

  constructor(library: Library, shape: Shape, concurrentSnapshots: boolean) {
    this.#shape = shape
    this.machine = library.createStateMachine<State, RecordCommand, void>({
      initialState: { users: new Map(), tables: { users: new Map() }, tenants: new Map() },
      apply: (_, command) => this.#apply(command),
      concurrentSnapshots,
    })
  }

  get recordCount(): number {
    const { users, tables, tenants } = this.machine.state
    const groups = [users, tables.users, ...tenants.values()]
    return groups.reduce((sum, group) => sum + (Array.isArray(group) ? group.length : group.size), 0)
  }

  /** Lists the first records of a random tenant. */
  listPage(): readonly string[] {
    const group = this.#groupOf(Math.floor(Math.random() * TENANT_COUNT))
    return Array.from(group.values().take(PAGE_SIZE), ({ name }) => name)
  }

  #apply(command: RecordCommand): void {
    if (command.type === 'put') {
      const number = numberOf(command.key)
      const group = this.#groupOf(number)
      const user = Array.isArray(group) ? group[Math.floor(number / TENANT_COUNT)] : group.get(command.key)
      Object.assign(user as User, command.user)
      return
    }
    for (const [key, user] of filledRecords(command)) {
      const group = this.#groupOf(numberOf(key))
      if (Array.isArray(group)) group.push(user)
      else group.set(key, user)
    }
  }

  #groupOf(number: number): Group {
    const { users, tables, tenants } = this.machine.state
    if (this.#shape === 'flat') return users
    if (this.#shape === 'nested once') return tables.users
    const tenant = number % TENANT_COUNT
    if (!tenants.has(tenant)) tenants.set(tenant, this.#shape === 'a Map for each tenant' ? new Map() : [])
    return tenants.get(tenant) as Group
  }
}
