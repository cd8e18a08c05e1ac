// EVAL and its variants, and SCRIPT. The log entry always contains the script's source, even for EVALSHA: this node has
// it cached, but other nodes may have evicted it.
import { may } from '../access/rights.js'
import { editionOf } from '../lua/edition.js'
import { luaProgram } from '../lua/lua-programs.js'
import { type KvResult, NEWEST_VERSION, type ScriptCommand, versionOf } from '../state-machine/command.js'
import { runReadOnlyScript } from '../state-machine/execute.js'
import { argument, type Arguments, CommandError, integerAt, keysFrom, wordAt } from './arguments.js'
import type { CommandSpec } from './command-spec.js'
import { withDatabase, writeStep } from './data-specs.js'
import { requireVersion } from './data-version.js'
import type { ReplyWriter } from './reply-writer.js'
import type { Session } from './session.js'
import { type Again, errorStep, type ReadStep, type ReadValue, type Step, writeResult } from './step.js'
import { commandOf } from './subcommands.js'

const NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.'

export const SCRIPT_COMMANDS: readonly CommandSpec[] = [
  evaluation('eval', true, evaluate),
  evaluation('eval_ro', false, evaluate),
  evaluation('evalsha', true, evaluateKnown),
  evaluation('evalsha_ro', false, evaluateKnown),
  commandOf(
    'script',
    [
      {
        name: 'exists',
        arity: -3,
        help: ['<sha1> [<sha1> ...]', 'Return which of the scripts are cached on this node.'],
        step: exists,
      },
      {
        name: 'flush',
        arity: -2,
        needs: 'write',
        help: ['[ASYNC|SYNC]', 'Remove all cached scripts from all nodes.'],
        step: flush,
      },
      {
        name: 'kill',
        arity: 2,
        needs: 'write',
        help: ['', 'Has no effect: scripts stop on their own.'],
        step: () => errorStep('NOTBUSY No scripts in execution right now.'),
      },
      {
        name: 'load',
        arity: 3,
        needs: 'write',
        help: ['<script>', 'Load a script into the cache of all nodes.'],
        step: load,
      },
    ],
    ['noscript'],
  ),
]

type Evaluate = (args: Arguments, session: Session, mayWrite: boolean) => Step

function evaluation(name: string, mayWrite: boolean, step: Evaluate): CommandSpec {
  const flags = [
    ...(mayWrite ? [] : ['readonly']),
    'noscript',
    'stale',
    'skip_monitor',
    'no_mandatory_keys',
    'movablekeys',
  ]
  return {
    name,
    arity: -3,
    keys: [0, 0, 0],
    flags,
    needs: mayWrite ? 'write' : 'read',
    step: (...given) => step(...given, mayWrite),
  }
}

function evaluateKnown(args: Arguments, session: Session, mayWrite: boolean): Step {
  const sha = wordAt(args, 1).toLowerCase()
  const text = session.host.machine.scripts.find(sha)
  if (text === null) return { kind: 'call', isPreparation: true, run: () => retryScriptLookup(sha, args, session) }
  return evaluate([argument(args, 0), text, ...args.slice(2)], session, mayWrite)
}

/** Catches up with the log and looks the script up again, because it may have just been loaded through another node. */
async function retryScriptLookup(
  sha: string,
  args: Arguments,
  session: Session,
): Promise<((writer: ReplyWriter) => void) | Again> {
  const { host, transaction } = session
  // Ignore failures: without a leader, the client gets NOSCRIPT, resends the source, and sees the real error then.
  await host.catchUp().catch(() => {})
  if (host.machine.scripts.find(sha) !== null) return { again: args }
  const step = errorStep(NO_SCRIPT)
  const answer = transaction.isOpen ? transaction.add(step) : step
  return (writer) => (answer.kind === 'answer' ? answer.reply(writer) : undefined)
}

function evaluate(args: Arguments, session: Session, mayWrite: boolean): Step {
  const count = integerAt(args, 2)
  if (count > BigInt(args.length - 3)) throw new CommandError("ERR Number of keys can't be greater than number of args")
  if (count < 0n) throw new CommandError("ERR Number of keys can't be negative")
  const values = 3 + Number(count)
  const { identity, host } = session
  const command = {
    type: 'script' as const,
    text: argument(args, 1),
    keys: keysFrom(args.slice(0, values), 3),
    values: args.slice(values),
    mayWrite,
    mayFlush: identity !== null && may(identity, 'admin'),
    mayGrow: !host.room.isFull,
    maxDataBytes: host.room.maxBytes,
    maxValueBytes: host.settings.commandBytes,
  }
  if (!mayWrite) return readingStep(command, session)
  return writeStep(command, session, (writer, result) => writeResult(writer, result, 'eval'))
}

/** Creates the step for a read-only script. Like any read, it goes through the log only inside a transaction. */
function readingStep(command: ScriptCommand, session: Session): ReadStep {
  const { database, host, transaction } = session
  if (transaction.isOpen) requireVersion(versionOf(command), session.host)
  return {
    kind: 'read',
    command: withDatabase(command, database),
    query: (state, logTime) => {
      const { scripts } = host.machine
      const { inForce } = host.dataVersion
      // Use the same edition as the scripts that wrote the data, so that both compute the same key names. Before
      // version 3, no script can have written.
      const version = inForce < versionOf(command) ? NEWEST_VERSION : inForce
      // Log time alone lags by however long the cluster was down. Taking the maximum ensures that TIME is never earlier
      // than what a script in the log has seen.
      const present = { logTime, wallTime: Math.max(logTime, Date.now()) }
      return runReadOnlyScript(command, { state, number: database, version, present, scripts }) as ReadValue
    },
    reply: (writer, answer) => {
      writeResult(writer, answer as KvResult, 'eval')
      return undefined
    },
  }
}

function load(args: Arguments, session: Session): Step {
  const text = argument(args, 2)
  const program = luaProgram(text, editionOf(session.host.dataVersion.inForce))
  if (typeof program === 'string') throw new CommandError(program)
  return writeStep({ type: 'learnScript', text }, session, (writer) => writer.string(program.sha))
}

function flush(args: Arguments, session: Session): Step {
  const isKnown = args.length === 2 || (args.length === 3 && ['ASYNC', 'SYNC'].includes(wordAt(args, 2)))
  if (!isKnown) throw new CommandError('ERR SCRIPT FLUSH only support SYNC|ASYNC option')
  return writeStep({ type: 'forgetScripts' }, session, (writer) => writer.simple('OK'))
}

function exists(args: Arguments, { host }: Session): Step {
  const names = args.slice(2).map((sha) => sha.toString('latin1').toLowerCase())
  return {
    kind: 'read',
    query: () => names.map((sha) => (host.machine.scripts.find(sha) === null ? 0 : 1)),
    reply: (writer, found) => {
      writeResult(writer, found as readonly number[], 'script')
      return undefined
    },
  }
}
