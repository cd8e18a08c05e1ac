// A table of the effect of each log command on the data. A command behaves the same on its own, in a transaction and in
// a script.
import { sha1 } from '../lua/sha1.js'
import { MAX_RESULT_BYTES, returnsValue, bytesIn } from './result-limits.js'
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
import type { ExecutionContext } from './execution-context.js'
import { resultOf, evaluateShortQuery } from './query.js'
import { scan } from './scan.js'
import { runScript } from './script.js'
import { isWork, Steps, type Work } from './work.js'
import { append, copy, expire, increment, incrementFloat, persist, rename, renew, set, take } from './writes.js'

/** Steps charged for an empty database, whose table is allocated when its first key is written. */
const FLUSH_STEPS = 250

type Type = KvCommand['type']
type CommandOf<T extends Type> = Extract<KvCommand, { type: T }>
type Effect<Command> = (command: Command, context: ExecutionContext) => KvResult | Work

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
  delete: ({ keys }, context) => countKeys(keys, context, (key) => context.database.delete(key)),
  setMany: ({ pairs }, context) => setMany(pairs, context),
  setManyAbsent: ({ pairs }, context) => setManyAbsent(pairs, context),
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

  get: runQuery,
  length: runQuery,
  expiry: runQuery,
  size: runQuery,
  getMany: ({ keys }, context) => getMany(keys, context),
  exists: ({ keys }, context) => countKeys(keys, context, (key) => context.database.get(key) !== null),
  keys: ({ pattern }, context) => listKeys(pattern, context),
  scan: (query, { database, steps }) => resultOf(scan(query, database, steps)),

  script: (command, context) => runScript(command, context, execute),
  learnScript: ({ text }, { scripts }) => {
    scripts.add(sha1(text), text)
    return 'OK'
  },
  forgetScripts: (_, { scripts }) => {
    scripts.clear()
    return 'OK'
  },

  within: ({ command, database }, context) => execute(command, inDatabase(database, context)),
  once,
  transaction,
}

/** Executes a command. Returns its result, or a generator if it may take several event loop turns. */
export function execute(command: KvCommand, context: ExecutionContext): KvResult | Work {
  return (EFFECTS[command.type] as Effect<KvCommand>)(command, context)
}

/** Runs a read-only script synchronously, outside the log. */
export function runReadOnlyScript(
  command: ScriptCommand,
  where: Omit<ExecutionContext, 'database' | 'index' | 'steps'>,
): KvResult {
  const context = { ...where, database: where.state.database(where.number), index: 0, steps: new Steps() }
  const work = runScript({ ...command, mayWrite: false }, context, execute)
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
  }
}

function runQuery(
  query: CommandOf<'get' | 'length' | 'expiry' | 'size'>,
  { state, database, present }: ExecutionContext,
): KvResult {
  return resultOf(evaluateShortQuery(query, database, (present ?? state).logTime))
}

function inDatabase(number: number, context: ExecutionContext): ExecutionContext {
  return { ...context, number, database: context.state.database(number) }
}

function* once({ digest, command }: OnceCommand, context: ExecutionContext): Work {
  const result = execute(command, context)
  return { digest, result: withoutValue(isWork(result) ? yield* result : result) }
}

/**
 * Replaces a previous value with `OK`. The value could be up to a megabyte, and would stay in the session for a day.
 */
function withoutValue(result: KvResult): OnceResult['result'] {
  return result === null || typeof result === 'number' || isFailure(result) ? result : 'OK'
}

/** Runs all commands at one log index, or none if a watched key has changed since it was watched. */
function* transaction({ watched, commands }: TransactionCommand, context: ExecutionContext): Work {
  const { state, steps } = context
  for (const { database, key, index } of watched) {
    if ((state.database(database).get(key)?.index ?? 0) !== index) return null
    if (steps.count()) yield
  }
  const results: KvResult[] = []
  let bytes = 0
  for (const command of commands) {
    if (bytes > MAX_RESULT_BYTES && returnsValue(command)) {
      results.push({ failure: 'answersTooLong' })
      continue
    }
    // Look up database 0 again, because an earlier flush in this transaction may have replaced it.
    const begun = execute(command, inDatabase(0, context))
    const result = isWork(begun) ? yield* begun : begun
    bytes += bytesIn(result)
    results.push(result)
    if (steps.count()) yield
  }
  return results
}
