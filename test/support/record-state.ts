// A state of records in large Maps, and commands that change them in place in every way that plain data allows.
import * as raft from 'helios-raft'
import type { SeededRandom } from './seeded-random.js'

interface User {
  visits: number
  readonly text: string
  readonly tags: string[]
  readonly seen: Date
  readonly key: Uint8Array
  readonly roles: Set<number>
  friend: User | null
}

const TYPES = ['visit', 'tag', 'touch', 'link', 'move', 'last', 'score', 'replace'] as const
export type RecordCommand = readonly [type: (typeof TYPES)[number] | 'fill' | 'scan', one: number, other: number]
export type RecordState = typeof initialState
export type RecordMachine = raft.PlainStateMachine<RecordState, RecordCommand, number>

/** Enough for a snapshot of about 25 steps. */
export const RECORD_COUNT = 1_000
export const FILL: RecordCommand = ['fill', 0, 0]

export const initialState = {
  count: 0,
  tables: { users: new Map<number, User>(), byMail: new Map<string, User>() },
  teams: new Map<number, Map<number, { points: number }>>(),
  recent: [] as User[],
}

export function recordMachine(
  options: { readonly concurrentSnapshots?: boolean } = { concurrentSnapshots: true },
  build: Pick<typeof raft, 'createStateMachine'> = raft,
): RecordMachine {
  return build.createStateMachine({ initialState, apply: applyRecordCommand, ...options })
}

/** Returns a command that reaches its records only through `get`. */
export function randomCommand(random: SeededRandom): RecordCommand {
  return [random.of(...TYPES), random.below(RECORD_COUNT), random.below(RECORD_COUNT)]
}

export function applyRecordCommand(state: RecordState, [type, one, other]: RecordCommand): number {
  const { users, byMail } = state.tables
  if (type === 'fill') fill(state)
  if (type === 'scan') for (const each of users.values()) each.visits += 1
  if (type === 'score') state.teams.get((one % 3) * 100)!.get(other % 300)!.points += 1
  if (type === 'last' && state.recent.length > 0) state.recent.at(-1)!.visits += 1
  if (type === 'replace') users.set(one, userOf(other, null))
  const user = one % 4 === 0 ? byMail.get(`m${one}`) : users.get(one)
  if (user !== undefined) change(state, user, [type, one, other])
  return (state.count += 1)
}

function change({ tables: { users }, recent }: RecordState, user: User, [type, one, other]: RecordCommand): void {
  if (type === 'visit') (user.friend ?? user).visits += 1
  if (type === 'tag') user.tags.push(`t${other}`)
  if (type === 'link') user.friend = users.get(other) ?? null
  if (type === 'touch') {
    user.seen.setTime(other)
    user.key[other % 4]! += 1
    user.roles.add(other)
  }
  if (type === 'move') {
    users.delete(one)
    users.set(RECORD_COUNT + other, user)
    recent.push(user)
  }
}

function fill({ tables: { users, byMail }, teams }: RecordState): void {
  for (let at = 0; at < RECORD_COUNT; at++) {
    const user = userOf(at, at % 7 === 1 ? users.get(at - 1)! : null)
    users.set(at, user)
    if (at % 2 === 0) byMail.set(`m${at}`, user)
  }
  for (let at = 0; at < 300; at++) {
    teams.set(at, new Map(Array.from({ length: at % 100 === 0 ? 300 : 2 }, (_, id) => [id, { points: 0 }])))
  }
}

function userOf(number: number, friend: User | null): User {
  const text = 'x'.repeat(1_500)
  return { visits: 0, text, tags: ['a'], seen: new Date(number), key: new Uint8Array(4), roles: new Set(), friend }
}
