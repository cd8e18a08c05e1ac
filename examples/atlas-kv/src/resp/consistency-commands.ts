// READONLY and READWRITE, which Redis Cluster clients send to replicas. They set the connection's read consistency for
// all later commands, including those in the same pipeline.
import type { CommandSpec } from './command-spec.js'
import type { Session } from './session.js'
import type { CallStep } from './step.js'
import type { ReplyWriter } from './reply-writer.js'

export const CONSISTENCY_COMMANDS: readonly CommandSpec[] = [
  change('readonly', (session, writer) => {
    session.readConsistency = 'local'
    writer.simple('OK')
  }),
  change('readwrite', (session, writer) => {
    session.readConsistency = null
    writer.simple('OK')
  }),
]

/**
 * Creates a step that runs on its own, because adjacent reads run together and their consistency level must not change
 * midway.
 */
export function changeStep(reply: (writer: ReplyWriter) => void): CallStep {
  return { kind: 'call', run: () => Promise.resolve(reply) }
}

function change(name: string, apply: (session: Session, writer: ReplyWriter) => void): CommandSpec {
  const step = (_args: unknown, session: Session): CallStep => changeStep((writer) => apply(session, writer))
  return { name, arity: 1, keys: [0, 0, 0], flags: ['loading', 'stale', 'fast'], needs: 'read', step }
}
