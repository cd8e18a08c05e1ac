// All commands by name, and Redis's errors for unknown names and wrong numbers of arguments.
import { may } from '../access/rights.js'
import { nearest } from '../log/nearest.js'
import type { Arguments } from './arguments.js'
import { argument, CommandError, unknownSubcommand, wordAt, wrongArity } from './arguments.js'
import { CLUSTER_COMMANDS } from './cluster-command.js'
import { commandCommand } from './command-command.js'
import type { CommandSpec } from './command-spec.js'
import { CONNECTION_COMMANDS } from './connection-commands.js'
import { CONSISTENCY_COMMANDS } from './consistency-commands.js'
import { DATA_SPECS } from './data-specs.js'
import { VersionPending, VersionUnsupported } from './data-version.js'
import { LOGIN_COMMANDS } from './login-commands.js'
import { RAFT_COMMANDS } from './raft-command.js'
import { SCRIPT_COMMANDS } from './script-commands.js'
import { SERVER_COMMANDS } from './server-commands.js'
import { TRANSACTION_COMMANDS } from './transaction-commands.js'
import type { Session } from './session.js'
import type { Step } from './step.js'
import { errorStep } from './step.js'
import { WAIT_COMMAND } from './wait-command.js'

const SPECS: readonly CommandSpec[] = [
  ...DATA_SPECS,
  ...TRANSACTION_COMMANDS,
  ...SCRIPT_COMMANDS,
  ...LOGIN_COMMANDS,
  ...CONNECTION_COMMANDS,
  ...CONSISTENCY_COMMANDS,
  WAIT_COMMAND,
  ...CLUSTER_COMMANDS,
  ...SERVER_COMMANDS,
  ...RAFT_COMMANDS,
  commandCommand(() => SPECS),
]
const TABLE: ReadonlyMap<string, CommandSpec> = new Map(SPECS.map((spec) => [spec.name, spec]))
/** The most common commands, keyed by `packName`, so that no string is created for their names. */
const SHORT: ReadonlyMap<number, CommandSpec> = new Map(SPECS.map((spec) => [packName(Buffer.from(spec.name)), spec]))

const LONGEST_NAME = 32

/** Redis's error text for a client that hasn't authenticated yet. */
export const NOT_LOGGED_IN = 'NOAUTH Authentication required.'
/** Maximum bytes of arguments quoted in the error for an unknown command. */
const QUOTED_BYTES = 128

/** Commands that run immediately, even between MULTI and EXEC. */
const NOT_QUEUED: ReadonlySet<string> = new Set(['multi', 'exec', 'discard', 'watch', 'quit', 'reset'])

/**
 * Returns a command's flags as COMMAND reports them, such as `write`, or `denyoom` if Redis rejects it when memory is
 * full. Empty for an unknown command.
 */
export function flagsOf(name: Buffer): readonly string[] {
  return specOf(name)?.flags ?? []
}

function specOf(name: Buffer): CommandSpec | undefined {
  const letters = packName(name)
  return letters > 0 ? SHORT.get(letters) : TABLE.get(name.toString('latin1', 0, LONGEST_NAME + 1).toLowerCase())
}

/** Packs a name of one to five letters into a number, ignoring case. Returns 0 for any other name. */
function packName(name: Uint8Array): number {
  if (name.length > 5) return 0
  let letters = 0
  for (let at = 0; at < name.length; at++) {
    const letter = ((name[at] ?? 0) | 0x20) - 0x60
    if (letter < 1 || letter > 26) return 0
    letters = 32 * letters + letter
  }
  return letters
}

/** Parses a command into a step. An unknown or malformed command becomes a step that replies with the error. */
export function commandStep(args: Arguments, session: Session): Step {
  const { transaction } = session
  const spec = specOf(argument(args, 0))
  // Never record the raw name: it may be a password that was sent without AUTH.
  session.lastCommand = spec?.name ?? ''
  const refusal =
    spec === undefined ? unknownCommand(args, session) : (arityError(spec, args) ?? refusalOf(spec, args, session))
  if (spec === undefined || refusal !== null) {
    transaction.markFailed()
    if (spec?.name !== 'exec') return errorStep(refusal ?? '')
    transaction.discard(session)
    return errorStep(`EXECABORT Transaction discarded because of: ${refusal?.replace(/^ERR /, '')}`)
  }
  const isQueued = transaction.isOpen && !NOT_QUEUED.has(spec.name)
  try {
    const step = spec.step(args, session)
    return isQueued && !(step.kind === 'call' && step.isPreparation === true) ? transaction.add(step) : step
  } catch (error) {
    if (error instanceof VersionPending) {
      const { dataVersion } = session.host
      return { kind: 'call', isPreparation: true, run: () => dataVersion.rise().then(() => ({ again: args })) }
    }
    if (!(error instanceof CommandError)) throw error
    const step = errorStep(error.message)
    // Only a version error aborts the transaction. Any other error is queued, and fails just this command at EXEC.
    if (error instanceof VersionUnsupported) transaction.markFailed()
    return isQueued && !(error instanceof VersionUnsupported) ? transaction.add(step) : step
  }
}

/**
 * Returns Redis's error text for a wrong number of arguments or an unknown subcommand, or null if the command is
 * well-formed.
 */
function arityError({ name, arity, subcommands }: CommandSpec, args: Arguments): string | null {
  if (!fits(arity, args)) return wrongArity(name).message
  if (subcommands === undefined || args.length === 1) return null
  const word = wordAt(args, 1).toLowerCase()
  const subcommand = subcommands.find((one) => one.name === word)
  if (subcommand === undefined) return unknownSubcommand(args, name.toUpperCase()).message
  return fits(subcommand.arity, args) ? null : wrongArity(`${name}|${word}`).message
}

function fits(arity: number, { length }: Arguments): boolean {
  return arity > 0 ? length === arity : length >= -arity
}

/** Returns Redis's error text if the client is not authorized to run the command, or null if it is. */
function refusalOf({ name, needs }: CommandSpec, args: Arguments, { identity }: Session): string | null {
  const subcommand = typeof needs === 'function' ? wordAt(args, 1) : null
  const needed = typeof needs === 'function' ? needs(subcommand ?? '') : needs
  if (needed === 'nothing') return null
  if (identity === null) return NOT_LOGGED_IN
  if (may(identity, needed)) return null
  const full = subcommand === null ? name : `${name}|${subcommand.slice(0, QUOTED_BYTES).toLowerCase()}`
  return `NOPERM this user has no permissions to run the '${full}' command`
}

function unknownCommand(args: Arguments, { identity }: Session): string {
  const name = printed(argument(args, 0), QUOTED_BYTES)
  // Don't echo the arguments of what may be a mistyped AUTH: they would include the password.
  const isSecret = identity === null || nearest(name.toUpperCase(), ['AUTH', 'HELLO']) !== null
  let quoted = ''
  for (const arg of isSecret ? [] : args.slice(1)) {
    if (quoted.length >= QUOTED_BYTES) break
    quoted += `'${printed(arg, QUOTED_BYTES - quoted.length)}' `
  }
  return `ERR unknown command '${name}', with args beginning with: ${quoted}`
}

/** Decodes up to the first NUL byte, as C does when it prints a string. */
function printed(bytes: Buffer, maxBytes: number): string {
  return bytes.toString('latin1', 0, maxBytes).split('\0', 1)[0] ?? ''
}
