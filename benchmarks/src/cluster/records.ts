// A state from `createStateMachine` as the README would build it: a Map of five-field records that are changed in place.
// A record takes about 105 B in a snapshot.
import type { PlainStateMachine } from 'helios-raft'
import type { Library } from './library.js'

export interface User {
  readonly name: string
  readonly email: string
  readonly visits: number
  readonly active: boolean
  readonly tags: readonly string[]
}

export type RecordCommand =
  | { readonly type: 'fill'; readonly first: number; readonly count: number }
  | { readonly type: 'put'; readonly key: string; readonly user: User }

export type RecordMachine = PlainStateMachine<{ users: Map<string, User> }, RecordCommand, void>

const FILLED_PER_COMMAND = 2_000

export function createRecordMachine(library: Library): RecordMachine {
  return library.createStateMachine({
    initialState: { users: new Map<string, User>() },
    apply({ users }, command: RecordCommand) {
      if (command.type === 'put') {
        Object.assign(users.get(command.key) as User, command.user)
        return
      }
      for (const [key, user] of filledRecords(command)) users.set(key, user)
    },
    concurrentSnapshots: true,
  })
}

/** Returns the records that a command adds, with their keys. */
export function filledRecords({ first, count }: Extract<RecordCommand, { type: 'fill' }>): [string, User][] {
  const numbers = Array.from({ length: count }, (_, at) => first + at)
  // The detour through JSON gives flat strings, as decoded commands have.
  return JSON.parse(JSON.stringify(numbers.map((number) => [keyOf(number), userOf(number, 0)]))) as [string, User][]
}

/** Returns the few commands that stand in for a long history. */
export function fillCommands(recordCount: number): readonly RecordCommand[] {
  return Array.from({ length: Math.ceil(recordCount / FILLED_PER_COMMAND) }, (_, at) => {
    const first = at * FILLED_PER_COMMAND
    return { type: 'fill', first, count: Math.min(FILLED_PER_COMMAND, recordCount - first) }
  })
}

/** Returns a command that changes a random record. */
export function randomPut(recordCount: number): RecordCommand {
  const number = Math.floor(Math.random() * recordCount)
  return { type: 'put', key: keyOf(number), user: userOf(number, Math.floor(Math.random() * 100)) }
}

export function numberOf(key: string): number {
  return Number(key.slice('user:'.length))
}

function keyOf(number: number): string {
  return `user:${number}`
}

function userOf(number: number, visits: number): User {
  const tags = ['member', `t${number % 50}`]
  return { name: `Person ${number}`, email: `p${number}@example.org`, visits, active: number % 3 > 0, tags }
}
