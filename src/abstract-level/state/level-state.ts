// The state machine behind ReplicatedLevel, and the base class for an application's own commands on the same data.
import { RaftError } from '../../base/errors.js'
import type { StateDisk } from '../../interfaces/state-disk.js'
import type { ApplyContext, StateMachine } from '../../interfaces/state-machine.js'
import {
  hostListeners,
  layerAccess,
  memoized,
  type NodeOpenContext,
  type ReserveOptions,
  statesOfThisBuild,
  warnerOf,
} from '../../node/layer-access.js'
import { checkBuild } from '../../node/other-build.js'
import { BoundedMap } from '../../base/bounded-map.js'
import { ignore, isThenable } from '../../base/promises.js'
import { checkCount, checkGivenKeys, refuse, show } from '../../base/option-checks.js'
import { buildWide } from '../../base/process-wide.js'
import { retryOnExhaustion } from '../../stores/files/exhaustion.js'
import { isShortage, notOpenError } from '../errors.js'
import type {
  DatabaseEncodings,
  LevelStateOptions,
  LevelStateStats,
  LevelTransaction,
  TransactionDatabase,
} from '../types.js'
import { decodeCommand, hasPuts, isWriteCommand } from '../write-command.js'
import { applyWrite } from './apply-write.js'
import { checkWrite } from './check-write.js'
import { Draft } from './draft.js'
import { ExpiryUpgrade } from './expiry-upgrade.js'
import { LevelDatabases } from './level-databases.js'
import { LevelStore } from './level-store.js'
import { Maintenance, passesWrites } from './maintenance.js'
import { OutsideReads, recordingDisk } from './outside-reads.js'
import { Transaction } from './transaction.js'
import { type NamedEncodings, TypedDatabase } from './typed-database.js'

const MIB = 1024 * 1024
const DEFAULTS = { cacheBytes: 16 * MIB, feedBytes: 16 * MIB, verifiedBytes: 64 * MIB }
const NO_NODE = "A command's put with ttlMs doesn't expire here, because that needs a node: test it with `simulate`"

/** The store of each LevelState. It is kept outside the class, so that it isn't part of the public API. */
export const storeOfState: WeakMap<object, LevelStore> = buildWide('level-stores', () => new WeakMap())

/**
 * A state machine that keeps sorted keys and values in LevelDB, in any number of named databases. Read and write them
 * with a `ReplicatedLevel`. To add commands of your own, extend this class and implement `execute`.
 * @example
 * import { LevelState } from 'helios-raft/abstract-level'
 *
 * class Counters extends LevelState {
 *   execute(name, transaction) {
 *     const counters = transaction.database('counters', { valueEncoding: 'json' })
 *     const count = (counters.get(name) ?? 0) + 1
 *     counters.put(name, count)
 *     return count
 *   }
 * }
 * console.log(new Counters().stats().openViews) // 0
 */
export class LevelState<Command = unknown, Result = unknown> implements StateMachine<Command, Result> {
  /** The state's storage, which the node opens, commits and closes. */
  readonly disk: StateDisk
  /** The node calls this for each command. Subclasses implement `execute` instead. */
  readonly apply: (command: Command, context: ApplyContext) => Result | Promise<Result>
  readonly #store: LevelStore
  /**
   * The encoding objects that commands have used, by name. Reads get a copy of this map, so that only log entries
   * change what a name means.
   */
  readonly #encodings: NamedEncodings = new BoundedMap(256)
  /**
   * Throws while a member's program has no `execute`. Unset once a command was applied, because such a member can't get
   * past that log entry anyway.
   */
  #checkMembers: (() => void) | undefined
  #hasWarnedOfName = false
  /** The warnings that were logged. An evicted one may be repeated. */
  readonly #warnings = new BoundedMap<string, true>(64)
  /** Exists while a node has the state open, if it has commands. */
  #expiryUpgrade: ExpiryUpgrade | undefined
  readonly #validateOnce = memoized((command, context) => this.#validate(command as Command, context))

  /** Creates the state without I/O; the node opens it at startup. @throws RaftError RAFT_INVALID_OPTION */
  constructor(options: LevelStateOptions = {}) {
    checkGivenKeys(options, Object.keys(DEFAULTS), 'option of LevelState')
    const {
      cacheBytes = DEFAULTS.cacheBytes,
      feedBytes = DEFAULTS.feedBytes,
      verifiedBytes = DEFAULTS.verifiedBytes,
    } = options
    for (const [name, value] of Object.entries({ cacheBytes, feedBytes })) checkCount(name, value, 0)
    if (cacheBytes >= 2 ** 32) refuse(`cacheBytes is ${cacheBytes}: LevelDB takes less than 4 GiB`)
    if (verifiedBytes !== Number.POSITIVE_INFINITY) checkCount('verifiedBytes', verifiedBytes, 0)
    if ('apply' in new.target.prototype) refuse('a subclass of LevelState has a method `apply`: name it `execute`')
    const onDisk = (folder: string | undefined, { reserveBytes, keptBytes }: ReserveOptions): LevelDatabases =>
      new LevelDatabases(folder, { cacheBytes, verifiedBytes, reserveBytes, keptBytes })
    this.#store = new LevelStore({ databasesIn: onDisk, feedBytes })
    storeOfState.set(this, this.#store)
    statesOfThisBuild.add(this)
    hostListeners.set(this, (host) => {
      checkBuild('the cluster of a LevelState', host.node)
      if (passesWrites(this)) this.#store.markReachable()
      Maintenance.of(this.#store, host)
    })
    // The mark lets the node prepare its log and its disk reserve for this state's compactions.
    const disk = { ...recordingDisk(this.#store), hasLevelDb: true }
    let reportApply: (() => void) | undefined
    this.disk = {
      ...disk,
      open: (context: NodeOpenContext) => {
        this.#checkMembers = context.declareCommands?.(this.execute !== undefined)
        reportApply = context.reportApply
        if (this.execute !== undefined) this.#followExpiry(context)
        return disk.open(context)
      },
      close: () => {
        this.#expiryUpgrade?.stop()
        this.#expiryUpgrade = undefined
        return disk.close()
      },
    }
    this.apply = (command, context) => {
      reportApply?.()
      return this.#apply(command, context)
    }
    // Lock the property, so that a subclass that declares its own `apply` field throws instead of silently replacing
    // this function.
    Object.defineProperty(this, 'apply', { configurable: false })
  }

  /**
   * Applies one of your own commands. Like `apply`, it must be deterministic, and an error that it throws stops the node:
   * to reject a command, return a value. Its writes take effect together when it returns. Keep all state in the
   * transaction, because the method is called again if a read had to wait for a file descriptor. While a member
   * runs a program without `execute`, your commands are refused with a retryable RAFT_VERSION.
   */
  protected execute?(command: Command, transaction: LevelTransaction, context: ApplyContext): Result | Promise<Result>

  /**
   * Checks one of your own commands on the node that proposes it. Throw to keep it out of the log. It must be
   * synchronous: if it returns a promise, the command is refused with RAFT_INVALID_OPTION.
   * @defaultValue none: every command is accepted
   */
  protected validate?(command: Command, context: { readonly version: number }): void

  /**
   * Returns false for one of your own commands that can't make the state larger. Only such commands are accepted while
   * the disks are short of space.
   * @defaultValue none: every command may add data
   */
  protected commandAddsData?(command: Command): boolean

  /**
   * Reads a named database in this node's state, however stale. For a linearizable read, call `get` inside `node.read`, or
   * use a `ReplicatedLevel`.
   * @throws RaftError RAFT_INVALID_OPTION
   */
  database<K = string, V = string>(
    name: string,
    encodings: DatabaseEncodings<K, V> = {},
  ): Pick<TransactionDatabase<K, V>, 'get'> {
    const database = new TypedDatabase(new OutsideReads(this.#store), name, encodings, {
      named: new Map(this.#encodings),
      warn: this.#warn,
    })
    return { get: (key, options?: unknown) => database.get(key, options) }
  }

  /**
   * Returns statistics for this process: its open iterators and read snapshots, and how many of its calls were refused.
   */
  stats(): LevelStateStats {
    const { viewUsage, refusals, catalog } = this.#store
    const { format, header, historyBytes } = catalog
    return { ...viewUsage, ...refusals, format, uploads: header?.uploads.length ?? 0, historyBytes }
  }

  /** The node calls this before it proposes a command. Subclasses implement `validate` instead. */
  beforePropose(command: Command, context: { readonly version: number }): unknown {
    // Keep a command that can't be applied out of the log, because applying it would stop every node.
    if (isWriteCommand(command)) {
      checkWrite(decodeCommand(command))
    } else if (this.execute === undefined) {
      refuse(
        'this LevelState has no commands of its own: write through a ReplicatedLevel, or extend the class and implement `execute`',
      )
    } else {
      this.#checkMembers?.()
      this.#validateOnce(command, context)
    }
    return command
  }

  /** The node calls this while the disks are short of space. Subclasses implement `commandAddsData` instead. */
  addsData(command: Command): boolean {
    if (!isWriteCommand(command)) return this.commandAddsData?.(command) !== false
    const { action, batches } = decodeCommand(command)
    return action.type === 'tick' ? action.merges === true : batches.some(hasPuts)
  }

  /** Returns a hash of all writes so far, which the node uses to compare replicas. */
  digest(): string {
    const { hash, index } = this.#store.summary
    return `${hash.toString(16)}@${index}`
  }

  /** Streams all keys and values. The node calls this to take a Raft snapshot. */
  snapshot(): AsyncIterable<Uint8Array> {
    return this.#store.snapshot()
  }

  /** Replaces all keys and values. The node calls this to restore a Raft snapshot. */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#expiryUpgrade?.reset()
    return this.#store.restore(chunks)
  }

  #followExpiry({ declareFormat }: NodeOpenContext): void {
    const consent = declareFormat?.(() => this.#expiryUpgrade?.need ?? 'unneeded')
    const clock = consent && layerAccess.get(consent.node)?.clock
    const parts = { store: this.#store, machine: this, warn: this.#warn }
    this.#expiryUpgrade = consent && clock && new ExpiryUpgrade(parts, consent, clock)
  }

  /** Waiting for a promise would reorder commands, and deadlock a `validate` that calls the node. */
  #validate(command: Command, context: { readonly version: number }): void {
    const result: unknown = this.validate?.(command, context)
    if (!isThenable(result)) return
    // The call fails below, so a rejection must not end the process as unhandled.
    Promise.resolve(result).catch(ignore)
    refuse(
      "the `validate` of a LevelState returned a promise, which can't keep a command out of the log: remove `async`, and await other checks before you propose",
    )
  }

  #apply(command: Command, context: ApplyContext): Result | Promise<Result> {
    const { opening } = this.#store
    if (isWriteCommand(command)) this.#store.markReachable()
    const retry = (error: unknown): Promise<Result> => {
      if (!isShortage(error)) throw error
      return retryOnExhaustion(async () => this.#attempt(command, context, opening), isShortage)
    }
    try {
      const result = this.#attempt(command, context, opening)
      return isThenable(result) ? (result as Promise<Result>).catch(retry) : result
    } catch (error) {
      return retry(error)
    }
  }

  #attempt(command: Command, context: ApplyContext, opening: object | null): Result | Promise<Result> {
    const draft = new Draft(this.#store, context)
    const transaction = new Transaction(this.#store, draft)
    const succeed = (result: Result): Result => {
      transaction.end()
      // Discard the writes if the state was closed while `execute` ran, because the restarted node applies the entry
      // again.
      if (this.#store.opening !== opening) throw notOpenError()
      if (this.#expiryUpgrade !== undefined) this.#expiryUpgrade.observe(draft)
      else if (draft.lateDeadlines !== null) this.#warn(NO_NODE)
      this.#store.write(draft)
      return result
    }
    const fail = (error: unknown): never => transaction.abort(error)
    let result: Result | Promise<Result>
    try {
      result = isWriteCommand(command)
        ? (applyWrite(decodeCommand(command), draft, this.#store.summary) as Result)
        : this.#execute(command, transaction, context)
    } catch (error) {
      return fail(error)
    }
    return isThenable(result) ? Promise.resolve(result).then(succeed, fail) : succeed(result)
  }

  #execute(command: Command, transaction: Transaction, context: ApplyContext): Result | Promise<Result> {
    if (this.execute === undefined) {
      const text = `entry ${context.index} is a command for a subclass of LevelState: start the program that has its \`execute\``
      throw new RaftError('RAFT_VERSION', text)
    }
    this.#checkMembers = undefined
    const scope = { named: this.#encodings, index: context.index, onEarlierName: this.#warnOfName, warn: this.#warn }
    return this.execute(
      command,
      { database: (name, encodings = {}) => new TypedDatabase(transaction, name, encodings, scope) },
      context,
    )
  }

  /** Only warns, because a refusal would stop the replay of a log that has such a command. */
  readonly #warnOfName = (name: unknown): void => {
    if (this.#hasWarnedOfName) return
    this.#hasWarnedOfName = true
    this.#warn(
      `A command names the encoding ${show(name)}, which is unknown after a restart, so that such a command then stops the node: give the encoding object in every command`,
    )
  }

  readonly #warn = (text: string): void => {
    if (this.#warnings.has(text)) return
    this.#warnings.set(text, true)
    // No node knows of a state behind a wrapper, or in a test tool.
    const warn = warnerOf.get(this)
    if (warn) warn(text)
    else process.emitWarning(text, 'HeliosRaftWarning')
  }
}
