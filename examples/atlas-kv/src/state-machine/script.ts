// Runs the script of a log entry. Its commands behave as they would on their own, at the same log index. Every reply,
// including those that the script receives, is identical on every node. That includes error texts, because a script can
// store them.
import { editionOf } from '../lua/edition.js'
import type { ScriptOutcome } from '../lua/lua-machine.js'
import { luaMachine, luaProgram } from '../lua/lua-programs.js'
import { ScriptLimitError, type ScriptReply } from '../lua/lua-values.js'
import { MAX_RESULT_BYTES } from './result-limits.js'
import {
  isFailure,
  isOnceResult,
  isText,
  isTyped,
  type KvResult,
  type PlainCommand,
  type ScriptCommand,
} from './command.js'
import type { ExecutionContext } from './execution-context.js'
import { type Arguments, argument, CommandError, databaseAt, wordAt } from './redis/arguments.js'
import type { DataCommand } from './redis/data-command.js'
import { DATA_COMMANDS } from './redis/data-commands.js'
import { failureText } from './redis/failure-text.js'
import { isWork, Steps, type Work } from './work.js'

/** The state machine version whose commands are available to scripts. */
const VERSION = 3
// Cost of commands in Lua steps: per argument, per key that a multi-key command examines, and one step per 16 copied
// bytes.
const WORD_STEPS = 150
const KEY_STEPS = 20
const COPIED_BYTES = 16
/** Maximum total bytes that a script's commands may write. */
const WRITTEN_BYTES: number = 16 * 1024 * 1024
/**
 * Once the scripts of a transaction have used this many Lua steps, no further script starts. Amounts to about a second,
 * during which nothing else is applied.
 */
const ENTRY_STEPS = 50_000_000
/** Fixed cost of a script, in addition to the steps that it runs. */
const SCRIPT_STEPS = 5_000
/** A script that takes more steps than this yields to the event loop before the next entry. */
const LONG_STEPS = 250_000
/** Commands that exist, but that Redis doesn't allow in scripts. */
const NOT_FOR_SCRIPTS: ReadonlySet<string> = new Set(
  'auth bgsave client cluster config discard eval eval_ro evalsha evalsha_ro exec hello multi quit raft readonly readwrite reset script unwatch wait watch'.split(
    ' ',
  ),
)

/**
 * Creates the interpreter ahead of time. That takes about 100 ms, so it should happen before others depend on this
 * node.
 */
export function prepareScripts(): void {
  luaMachine()
}

/** Executes a command that the script calls. */
type Execute = (command: PlainCommand, context: ExecutionContext) => KvResult | Work

export function* runScript(command: ScriptCommand, context: ExecutionContext, execute: Execute): Work {
  if (context.steps.luaSteps > ENTRY_STEPS) {
    return { error: `ERR not run: the scripts before it in this transaction took more than ${ENTRY_STEPS} steps` }
  }
  const program = luaProgram(command.text, editionOf(context.version))
  if (typeof program === 'string') return { error: program }
  context.scripts.add(program.sha, command.text)
  const calls = new ScriptCommands(program.isReadOnly ? { ...command, mayWrite: false } : command, context, execute)
  const run = (): ScriptOutcome =>
    luaMachine().run(program, {
      keys: command.keys,
      values: command.values,
      seed: context.present?.wallTime ?? context.index,
      maxAnswerBytes: MAX_RESULT_BYTES,
      call: (args) => calls.call(args),
    })
  const { answer, steps } = context.state.attempt(run, ({ isStopped }) => !isStopped)
  context.steps.luaSteps += SCRIPT_STEPS + steps
  if (steps > LONG_STEPS) yield
  return resultOf(answer)
}

class ScriptCommands {
  readonly #command: ScriptCommand
  readonly #execute: Execute
  #context: ExecutionContext
  #writtenBytes = 0
  /** Command steps that have already been charged to the script. */
  #chargedSteps = 0

  constructor(command: ScriptCommand, context: ExecutionContext, execute: Execute) {
    this.#command = command
    this.#execute = execute
    this.#context = { ...context, steps: new Steps() }
  }

  call(args: Arguments): ScriptReply {
    const bytes = args.reduce((sum, { length }) => sum + length, 0)
    luaMachine().spend(WORD_STEPS * args.length + bytes / COPIED_BYTES)
    const name = wordAt(args, 0).toLowerCase()
    const command = DATA_COMMANDS.get(name)
    if (command === undefined) return this.#other(name, args)
    const refusal = isWrongCount(args, command.arity) ? WRONG_COUNT : this.#refusal(command, bytes)
    if (refusal !== null) return { error: refusal }
    if (command.flags.includes('write')) this.#writtenBytes += bytes
    if (this.#writtenBytes > WRITTEN_BYTES) throw new ScriptLimitError(`it writes more than ${WRITTEN_BYTES} bytes`)
    try {
      return this.#run(command, args)
    } catch (error) {
      if (error instanceof CommandError) return { error: error.message }
      throw error
    }
  }

  #run({ name, parse }: DataCommand, args: Arguments): ScriptReply {
    const { maxValueBytes } = this.#command
    const { state, number } = this.#context
    const parsed = parse(args, { database: number, version: VERSION, maxValueBytes, isInScript: true })
    // Look up the database again, because FLUSHDB replaces the object.
    const context = { ...this.#context, database: state.database(number) }
    const result = this.#finish(this.#execute(parsed.type === 'answered' ? parsed.command : parsed, context))
    if (parsed.type === 'append' && typeof result === 'number') luaMachine().spend(result / COPIED_BYTES)
    return answerOf(parsed.type === 'answered' ? parsed.answer(result) : result, name)
  }

  /** Runs a command to completion synchronously, charging its cost to the script's steps. */
  #finish(result: KvResult | Work): KvResult {
    const { steps } = this.#context
    for (;;) {
      const step = isWork(result) ? result.next() : { done: true as const, value: result }
      luaMachine().spend(KEY_STEPS * (steps.taken - this.#chargedSteps))
      this.#chargedSteps = steps.taken
      if (step.done === true) return step.value
    }
  }

  /**
   * Whether memory is full. Checked again at apply time, because the proposer couldn't know how much earlier scripts
   * would write.
   */
  get #isFull(): boolean {
    const { mayGrow, maxDataBytes } = this.#command
    return !mayGrow || (maxDataBytes > 0 && this.#context.state.bytes >= maxDataBytes)
  }

  #refusal({ flags, isForAdmins = false }: DataCommand, bytes: number): string | null {
    const { mayWrite, mayFlush, maxValueBytes } = this.#command
    // A result that contained a larger value would fit in neither a session nor a message between nodes.
    if (bytes > maxValueBytes) return `ERR command of ${bytes} bytes is larger than the limit of ${maxValueBytes}`
    if (!mayWrite && flags.includes('write')) return 'ERR Write commands are not allowed from read-only scripts.'
    if (!mayFlush && isForAdmins) return "ERR The user executing the script can't run this command or subcommand"
    if (flags.includes('denyoom') && this.#isFull) return "OOM command not allowed when used memory > 'maxmemory'."
    return null
  }

  /** Runs one of the few non-data commands that scripts may call. */
  #other(name: string, args: Arguments): ScriptReply {
    const arity = OTHERS.get(name)
    if (arity === undefined) return { error: NOT_FOR_SCRIPTS.has(name) ? NOT_ALLOWED : UNKNOWN }
    if (isWrongCount(args, arity)) return { error: WRONG_COUNT }
    const { state, present } = this.#context
    if (name === 'echo') return argument(args, 1)
    if (name === 'ping') return args.length > 1 ? argument(args, 1) : { status: 'PONG' }
    if (name === 'time') {
      const time = present?.wallTime ?? state.logTime
      return [Math.floor(time / 1000), (time % 1000) * 1000].map((part) => Buffer.from(String(part)))
    }
    try {
      this.#context = { ...this.#context, number: databaseAt(args, 1) }
      return { status: 'OK' }
    } catch (error) {
      if (error instanceof CommandError) return { error: error.message }
      throw error
    }
  }
}

const OTHERS: ReadonlyMap<string, number> = new Map([
  ['echo', 2],
  ['ping', -1],
  ['select', 2],
  ['time', 1],
])
const UNKNOWN = 'ERR Unknown Redis command called from script'
const NOT_ALLOWED = 'ERR This Redis command is not allowed from script'
const WRONG_COUNT = 'ERR Wrong number of args calling Redis command from script'

function isWrongCount({ length }: Arguments, arity: number): boolean {
  return arity > 0 ? length !== arity : length < -arity
}

/**
 * Converts a command's result to the reply that the script receives.
 * @param name - the command name, for error messages
 */
function answerOf(result: KvResult, name: string): ScriptReply {
  if (result === 'OK') return { status: 'OK' }
  if (typeof result === 'bigint') return Number(result)
  if (result === null || typeof result === 'number' || result instanceof Uint8Array) return result
  if (isFailure(result)) return { error: failureText(result.failure, name) }
  if (isText(result)) return result
  return isOnceResult(result) || isTyped(result) ? null : result.map((item) => answerOf(item, name))
}

function resultOf(answer: ScriptReply): KvResult {
  if (typeof answer === 'number') return Number.isSafeInteger(answer) ? answer : BigInt(answer)
  if (Array.isArray(answer)) return answer.map(resultOf)
  const other = answer as Exclude<ScriptReply, number | readonly ScriptReply[]>
  return other !== null && 'form' in other ? { form: other.form, parts: other.parts.map(resultOf) } : other
}
