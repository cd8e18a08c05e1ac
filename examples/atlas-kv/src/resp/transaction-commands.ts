// MULTI, EXEC, DISCARD, WATCH and UNWATCH.
import { CommandError, keysFrom } from './arguments.js'
import type { CommandSpec } from './command-spec.js'
import { requireVersion } from './data-version.js'
import type { Session } from './session.js'
import { errorStep, type Step } from './step.js'

const REFUSED = 'ERR not run: MULTI was refused. EXEC, DISCARD or another MULTI ends this'

export const TRANSACTION_COMMANDS: readonly CommandSpec[] = [
  command('multi', 1, [0, 0, 0], multi),
  command('exec', 1, [0, 0, 0], (_args, session) => session.transaction.run(session)),
  command('discard', 1, [0, 0, 0], (_args, session) => {
    if (!session.transaction.isOpen) return errorStep('ERR DISCARD without MULTI')
    session.transaction.discard(session)
    return ok()
  }),
  command('watch', -2, [1, -1, 1], (args, session) => {
    if (session.transaction.isOpen) return errorStep('ERR WATCH inside MULTI is not allowed')
    return session.transaction.watch(keysFrom(args, 1), session)
  }),
  command('unwatch', 1, [0, 0, 0], (_args, session) => {
    // Inside a transaction, UNWATCH would run too late to have any effect.
    if (!session.transaction.isOpen) session.transaction.unwatch()
    return ok()
  }),
]

function command(name: string, arity: number, keys: CommandSpec['keys'], step: CommandSpec['step']): CommandSpec {
  const flags = ['noscript', 'loading', 'stale', ...(name === 'exec' ? ['skip_slowlog'] : ['fast', 'allow_busy'])]
  return { name, arity, keys, flags, needs: 'read', step }
}

/**
 * Handles MULTI. If MULTI is rejected, so is everything up to EXEC, because clients pipeline the whole transaction and
 * are told that nothing was applied.
 */
function multi(_args: unknown, session: Session): Step {
  const { transaction } = session
  if (transaction.isOpen && !transaction.isRefused) return errorStep('ERR MULTI calls can not be nested')
  try {
    requireVersion(2, session.host)
  } catch (error) {
    if (error instanceof CommandError) transaction.begin(session, REFUSED)
    throw error
  }
  transaction.begin(session, null)
  return ok()
}

function ok(): Step {
  return { kind: 'answer', reply: (writer) => writer.simple('OK') }
}
