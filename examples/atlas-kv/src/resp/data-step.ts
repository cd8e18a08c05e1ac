// Steps that read or write the data, in the database that the connection has selected.
import { type KvCommand, type SimpleCommand, versionOf } from '../state-machine/command.js'
import { answer } from '../state-machine/query.js'
import type { KvQuery } from '../state-machine/queries.js'
import { CommandError } from './arguments.js'
import type { Session } from './session.js'
import type { ReadStep, WriteStep } from './step.js'

/** The cluster may come to the version that the command needs within a moment. `Again` tells what follows. */
export class NotYet extends Error {}

/** A member can't run the command, or this node can't tell. */
export class TooOld extends CommandError {}

/** Throws NotYet or TooOld unless commands of that version may enter the log. */
export function requireVersion(version: number, { host: { dataVersion } }: Session): void {
  if (version <= dataVersion.inForce) return
  throw dataVersion.mayRise ? new NotYet() : new TooOld(dataVersion.refusal)
}

export function readStep(query: KvQuery, session: Session, reply: ReadStep['reply']): ReadStep {
  const { database } = session
  if (database > 0) requireVersion(2, session)
  return {
    kind: 'read',
    command: placed(query, database),
    query: (state, now) => answer(query, state.database(database), now),
    ...(query.type === 'keys' ? { survey: { database, pattern: query.pattern } } : {}),
    reply,
  }
}

export function writeStep(command: SimpleCommand, session: Session, reply: WriteStep['reply']): WriteStep {
  const inPlace = placed(command, session.database)
  requireVersion(versionOf(inPlace), session)
  return { kind: 'write', command: inPlace, reply }
}

/** For the log. */
export function placed(command: SimpleCommand, database: number): Exclude<KvCommand, { type: 'once' | 'transaction' }> {
  return database === 0 ? command : { type: 'within', database, command }
}
