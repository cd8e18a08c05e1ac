// Specs of the commands that read or write data, and their conversion to steps in the connection's selected database.
import { isQuery, type KvCommand, type SimpleCommand, versionOf } from '../state-machine/command.js'
import type { KvQuery } from '../state-machine/queries.js'
import { evaluateQuery } from '../state-machine/query.js'
import type { DataCommand } from '../state-machine/redis/data-command.js'
import { DATA_COMMANDS } from '../state-machine/redis/data-commands.js'
import type { Arguments } from './arguments.js'
import type { CommandSpec } from './command-spec.js'
import { requireVersion } from './data-version.js'
import type { Session } from './session.js'
import { type ReadStep, type Step, writeResult, type WriteStep, writeValue } from './step.js'

export const DATA_SPECS: readonly CommandSpec[] = Array.from(DATA_COMMANDS.values(), specOf)

function specOf(command: DataCommand): CommandSpec {
  const { name, arity, keys, flags, isForAdmins = false } = command
  const needs = isForAdmins ? 'admin' : flags.includes('write') ? 'write' : 'read'
  return { name, arity, keys, flags, needs, step: (args, session) => stepOf(command, args, session) }
}

function stepOf({ name, parse }: DataCommand, args: Arguments, session: Session): Step {
  const { database, host } = session
  const { settings, dataVersion } = host
  const context = { database, version: dataVersion.inForce, maxValueBytes: settings.commandBytes, isInScript: false }
  const parsed = parse(args, context)
  if (parsed.type !== 'answered') {
    if (isQuery(parsed)) return readStep(parsed, session, writeValue)
    return writeStep(parsed, session, (writer, result) => writeResult(writer, result, name))
  }
  const { command } = parsed
  if (!isQuery(command)) {
    return writeStep(command, session, (writer, result) => writeResult(writer, parsed.answer(result), name))
  }
  return readStep(command, session, (writer, value) => {
    writeResult(writer, parsed.answer(value), name)
    return undefined
  })
}

function readStep(query: KvQuery, session: Session, reply: ReadStep['reply']): ReadStep {
  const { database } = session
  if (database > 0) requireVersion(2, session.host)
  return {
    kind: 'read',
    command: withDatabase(query, database),
    query: (state, now) => evaluateQuery(query, state.database(database), now),
    ...(query.type === 'keys' ? { survey: { database, pattern: query.pattern } } : {}),
    reply,
  }
}

export function writeStep(command: SimpleCommand, session: Session, reply: WriteStep['reply']): WriteStep {
  const scoped = withDatabase(command, session.database)
  requireVersion(versionOf(scoped), session.host)
  return { kind: 'write', command: scoped, reply }
}

/** Returns the command as it is written to the log: wrapped with its database number, unless that is 0. */
export function withDatabase(
  command: SimpleCommand,
  database: number,
): Exclude<KvCommand, { type: 'once' | 'transaction' }> {
  return database === 0 ? command : { type: 'within', database, command }
}
