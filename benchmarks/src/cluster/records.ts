// A state from `createStateMachine` as the README would build it: a Map of five-field records that are changed in place.
// A record takes about 105 B in a snapshot.
import type { PlainStateMachine } from 'helios-raft'
import type { Library } from './library.js'

type User = ReturnType<typeof userOf>

export type RecordCommand =
  | { readonly type: 'fill'; readonly first: number; readonly count: number }
  | { readonly type: 'put'; readonly key: string; readonly user: User }

export type RecordMachine = PlainStateMachine<{ users: Map<string, User> }, RecordCommand, void>

const FILLED_PER_COMMAND = 2_000

export function createRecordMachine(library: Library, isConcurrent: boolean): RecordMachine {
  return library.createStateMachine({
    initialState: { users: new Map<string, User>() },
    apply({ users }, command: RecordCommand) {
      if (command.type === 'put') {
        Object.assign(users.get(command.key) as User, command.user)
        return
      }
      const numbers = Array.from({ length: command.count }, (_, at) => command.first + at)
      // The detour through JSON gives flat strings, as decoded commands have.
      const text = JSON.stringify(numbers.map((number) => [keyOf(number), userOf(number, 0)]))
      for (const [key, user] of JSON.parse(text) as [string, User][]) users.set(key, user)
    },
    // An older checkout refuses even the option's name.
    ...(isConcurrent && { concurrentSnapshots: true }),
  })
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

function keyOf(number: number): string {
  return `user:${number}`
}

function userOf(number: number, visits: number) {
  const tags = ['member', `t${number % 50}`]
  return { name: `Person ${number}`, email: `p${number}@example.org`, visits, active: number % 3 > 0, tags }
}
