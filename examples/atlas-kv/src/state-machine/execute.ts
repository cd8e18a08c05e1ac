// A table of the effect of each log command on the data. A command behaves the same on its own, in a transaction and in
// a script.
import { sha1 } from '../lua/sha1.js'
import { ANSWER_BYTES, answersWithValue, bytesIn } from './answers.js'
import {
  isFailure,
  type KvCommand,
  type KvResult,
  type OnceCommand,
  type OnceResult,
  type ScriptCommand,
  type TransactionCommand,
} from './command.js'
import { DATABASES } from './kv-state.js'
import { countKeys, getMany, listKeys, setMany, setManyAbsent } from './many-keys.js'
import type { Place } from './place.js'
import { resultOf, shortAnswer } from './query.js'
import { scan } from './scan.js'
import { runScript } from './script.js'
import { isWork, Steps, type Work } from './work.js'
import { append, copy, expire, increment, incrementFloat, persist, rename, renew, set, take } from './writes.js'

/** Steps charged for an empty database, whose table is allocated when its first key is written. */
const FLUSH_STEPS = 250

type Type = KvCommand['type']
type CommandOf<T extends Type> = Extract<KvCommand, { type: T }>
type Effect<Command> = (command: Command, place: Place) => KvResult | Work

const EFFECTS: { readonly [T in Type]: Effect<CommandOf<T>> } = {
  set,
  increment,
  incrementFloat,
  append,
  expire,
  persist,
  take,
  renew,
  rename,
  copy,
  delete: ({ keys }, place) => countKeys(keys, place, (key) => place.database.delete(key)),
  setMany: ({ pairs }, place) => setMany(pairs, place),
  setManyAbsent: ({ pairs }, place) => setManyAbsent(pairs, place),
  flush: (_, { state, number, steps }) => {
    steps.add(FLUSH_STEPS)
    state.flush(number)
    return 'OK'
  },
  flushAll: (_, { state, steps }) => {
    steps.add(DATABASES * FLUSH_STEPS)
    state.flushAll()
    return 'OK'
  },
  tick: () => 'OK',

  get: ask,
  length: ask,
  expiry: ask,
  size: ask,
  getMany: ({ keys }, place) => getMany(keys, place),
  exists: ({ keys }, place) => countKeys(keys, place, (key) => place.database.get(key) !== null),
  keys: ({ pattern }, place) => listKeys(pattern, place),
  scan: (query, { database, steps }) => resultOf(scan(query, database, steps)),

  script: (command, place) => runScript(command, place, execute),
  learnScript: ({ text }, { scripts }) => {
    scripts.learn(sha1(text), text)
    return 'OK'
  },
  forgetScripts: (_, { scripts }) => {
    scripts.forget()
    return 'OK'
  },

  within: ({ command, database }, place) => execute(command, inDatabase(database, place)),
  once,
  transaction,
}

/** Executes a command. Returns its result, or a generator if it may take several event loop turns. */
export function execute(command: KvCommand, place: Place): KvResult | Work {
  return (EFFECTS[command.type] as Effect<KvCommand>)(command, place)
}

/** Runs a read-only script synchronously, outside the log. */
export function askScript(command: ScriptCommand, where: Omit<Place, 'database' | 'index' | 'steps'>): KvResult {
  const place = { ...where, database: where.state.database(where.number), index: 0, steps: new Steps() }
  const work = runScript({ ...command, mayWrite: false }, place, execute)
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
  }
}

function ask(query: CommandOf<'get' | 'length' | 'expiry' | 'size'>, { state, database, present }: Place): KvResult {
  return resultOf(shortAnswer(query, database, (present ?? state).logTime))
}

function inDatabase(number: number, place: Place): Place {
  return { ...place, number, database: place.state.database(number) }
}

function* once({ digest, command }: OnceCommand, place: Place): Work {
  const result = execute(command, place)
  return { digest, result: briefly(isWork(result) ? yield* result : result) }
}

/**
 * Replaces a previous value with `OK`. The value could be up to a megabyte, and would stay in the session for a day.
 */
function briefly(result: KvResult): OnceResult['result'] {
  return result === null || typeof result === 'number' || isFailure(result) ? result : 'OK'
}

/** Runs all commands at one log index, or none if a watched key has changed since it was watched. */
function* transaction({ watched, commands }: TransactionCommand, place: Place): Work {
  const { state, steps } = place
  for (const { database, key, index } of watched) {
    if ((state.database(database).get(key)?.index ?? 0) !== index) return null
    if (steps.count()) yield
  }
  const results: KvResult[] = []
  let bytes = 0
  for (const command of commands) {
    if (bytes > ANSWER_BYTES && answersWithValue(command)) {
      results.push({ failure: 'answersTooLong' })
      continue
    }
    // Look up database 0 again, because an earlier flush in this transaction may have replaced it.
    const begun = execute(command, inDatabase(0, place))
    const result = isWork(begun) ? yield* begun : begun
    bytes += bytesIn(result)
    results.push(result)
    if (steps.count()) yield
  }
  return results
}
