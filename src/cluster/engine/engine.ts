// The base of locks, roles, jobs and maps: the node, its clock, the replicated state, and one way to propose.
import { isRaftError, RaftError, textOf } from '../../errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { unwatchAbort, watchAbort } from '../../node/platform/abort-watch.js'
import { reportError } from '../../node/platform/fallback-logger.js'
import { ignore } from '../../node/platform/promises.js'
import type { AnyRaftNode } from '../../node/raft-node.js'
import { DueTicker } from '../../state-machines/due-ticker.js'
import { ShutdownReleases } from './shutdown-releases.js'
import { Liveness, type LivenessOptions, type Registration } from './liveness.js'
import { clusterRules, type ClusterRules } from '../rules.js'
import { FailureDetector } from './failure-detector.js'
import type { AnswerOf, ClusterAnswer, ClusterState, CommandOf, PartName } from '../state/cluster-state.js'
import type { Incarnation } from '../state/part.js'
import { TimeJumps } from './time-jumps.js'
import type { Held } from '../types.js'
import { Waiters } from './waiters.js'

/** Default deadline of a call, ms: the same as a node's. */
export const CALL_TIMEOUT_MS = 5_000

/** How long closing waits for tasks whose signal was aborted, and for the others to hear of it, ms. */
const TASKS_MS = 1_000
const LEAVE_MS = 2_000

/** A task that runs this long after its process lost what it held is logged, ms. With the default options others take over by then. */
const OVERRUN_MS = 2_000

/** Delay before retrying the release of something that nobody else can free, ms. */
const RETRY_MS = 250

/** The answer to a command of the cluster may say that the life of its process is over. A `repeatable` one may be applied twice. */
type CommandKind = 'once' | 'repeatable' | 'foreign'

/** Same as the node's option. */
const DRIFT_RATIO = 0.25

export interface EngineOptions extends Omit<LivenessOptions, 'rules' | 'maxClockDriftRatio'> {
  /** As given to the node. @defaultValue 0.25 */
  readonly maxClockDriftRatio?: number | undefined
  /** Only tests override these. */
  readonly rules?: ClusterRules | undefined
}

/** Create it before the node starts, so that it sees every entry. */
export class Engine {
  readonly node: AnyRaftNode
  /** The node's clock. Everything here that waits or measures uses it, so that tests can control time. */
  readonly clock: Clock
  readonly logger: Logger
  readonly state: ClusterState
  readonly liveness: Liveness
  readonly jumps: TimeJumps
  readonly rules: ClusterRules
  readonly aliveMs: number
  readonly #options: LivenessOptions
  readonly #silence: FailureDetector
  readonly #ticker: DueTicker
  readonly #tasks = new Set<Promise<void>>()
  #closed: Promise<void> | null = null
  #lastWords: ShutdownReleases | null = null

  constructor({ rules = clusterRules, maxClockDriftRatio = DRIFT_RATIO, ...options }: EngineOptions) {
    const { node, clock, logger, state } = options
    this.#options = { ...options, rules, maxClockDriftRatio }
    this.node = node
    this.clock = clock
    this.logger = logger
    this.state = state
    this.rules = rules
    this.aliveMs = options.aliveMs
    state.events.report = (error) =>
      reportError(logger, { node: node.id }, 'The cluster layer failed to process an entry', error)
    this.liveness = new Liveness(this.#options)
    this.jumps = new TimeJumps({ ...options, onKnown: () => this.liveness.waiters.changed(this.jumps) })
    this.#silence = new FailureDetector(this.#options)
    this.#ticker = new DueTicker({
      ...{ node, clock },
      nextDue: () => state.nextDue(),
      logTime: () => state.logTime,
      tick: () => this.tick(),
    })
  }

  /**
   * Call after the node has started: announces this process as soon as there is a leader. The first call to the cluster
   * does this too.
   */
  begin(): void {
    this.liveness.begin()
  }

  /**
   * Resolves with the answer of the part when the command is applied here; it is applied once. A change of leader is a pause.
   * @throws RaftError as `propose` of a session
   */
  async propose<Name extends PartName>(
    part: Name,
    command: CommandOf<Name>,
    options: CallOptions = {},
  ): Promise<AnswerOf<Name>> {
    const entryFor = ({ process }: Registration): unknown => this.#options.wrap([part, process, command] as never)
    return (await this.#send(entryFor, 'once', options)) as AnswerOf<Name>
  }

  /**
   * The same for a command that may be applied again, and only in this life of the process: null when that is over.
   * @throws RaftError as `propose` of a session
   */
  async proposeIn<Name extends PartName>(
    life: Incarnation,
    part: Name,
    command: CommandOf<Name>,
    options: CallOptions = {},
  ): Promise<AnswerOf<Name> | null> {
    const entry = this.#options.wrap([part, life, command] as never)
    const entryFor = ({ process }: Registration): unknown => (process === life ? entry : null)
    return (await this.#send(entryFor, 'repeatable', options)) as AnswerOf<Name> | null
  }

  /**
   * The same, retried until it succeeds. Null when that life of the process is over, or the cluster is closed.
   * @throws RaftError RAFT_TOO_LARGE
   */
  async proposeUntilApplied<Name extends PartName>(
    life: Incarnation,
    part: Name,
    command: CommandOf<Name>,
  ): Promise<AnswerOf<Name> | null> {
    while (!this.liveness.isClosed) {
      try {
        return await this.proposeIn(life, part, command, { timeoutMs: Number.POSITIVE_INFINITY })
      } catch (error) {
        if (isRaftError(error, 'RAFT_TOO_LARGE')) throw error
        await this.liveness.waiters.pause(RETRY_MS)
      }
    }
    return null
  }

  /**
   * Tells the cluster that something has ended here that nobody else can free. Resolves once the cluster knows, or
   * after a few seconds. It also works while the cluster closes: see `ShutdownReleases`.
   */
  async release<Name extends PartName>(life: Incarnation, part: Name, command: CommandOf<Name>): Promise<void> {
    if (!this.liveness.isClosed)
      await this.liveness.waiters.settled(this.proposeUntilApplied(life, part, command), { timeoutMs: CALL_TIMEOUT_MS })
    // Listeners of the signals get here before `close` has returned.
    else if (this.#lastWords === null) await Promise.resolve()
    // A job that the close has cut short neither failed nor is done: the goodbye marks it as broken.
    const session = part === 'orders' ? null : this.liveness.session
    await this.#lastWords?.say(session, this.#options.wrap([part, life, command] as never))
  }

  /** For another state machine of the same node. @param command - as that of the node takes it. @throws RaftError as `propose` of a session */
  async proposeToUserState(command: unknown, options: CallOptions = {}): Promise<unknown> {
    return this.#send(() => command, 'foreign', options)
  }

  /** An entry that only lets log time pass. When it resolves, this node has everything that the leader had before. */
  async tick(options?: CallOptions): Promise<void> {
    await this.node.propose(this.#options.wrap(['tick']), options)
  }

  /**
   * One deadline for a call of several steps: the function returns the options for the next step, with the time that is
   * left.
   */
  deadline({ timeoutMs = CALL_TIMEOUT_MS, signal }: CallOptions): () => CallOptions {
    const until = this.clock.now() + timeoutMs
    return () => ({ timeoutMs: Math.max(0, until - this.clock.now()), signal })
  }

  /**
   * Runs a task of the application. Closing waits for it, though not for long.
   * @param name - of the lock, role or job, for the log
   */
  run<T>(name: string, { token, signal }: Held, task: (held: Held) => Promise<T> | T): Promise<T> {
    const running = (async () => task({ token, signal }))()
    const onAbort = (): void => {
      // After an abort by the application itself the process still holds the lock, so nobody else can begin. The end of
      // `forMs` leaves the lease valid too, and isn't reported.
      if (!this.liveness.lease.isValid) void this.#warnOfOverrun(name, running)
    }
    const forget = (): void => unwatchAbort(signal, onAbort)
    watchAbort(signal, onAbort)
    running.then(forget, forget)
    return this.track(running)
  }

  /** The same for a task that has already started. */
  async track<T>(running: Promise<T>): Promise<T> {
    const settled = running.then(ignore, ignore)
    this.#tasks.add(settled)
    try {
      return await running
    } finally {
      this.#tasks.delete(settled)
    }
  }

  /**
   * Aborts what is held, gives its tasks a moment to end, and releases everything with one entry. The node keeps
   * running.
   * @param whole - the closing that this is the first step of
   */
  close(whole?: Promise<void>): Promise<void> {
    this.#closed ??= this.#close(whole !== undefined)
    this.#lastWords ??= new ShutdownReleases(this.clock, whole ?? this.#closed, () => this.#tasks.size > 0)
    return this.#closed
  }

  /** Nothing can stop a task that ignores its signal, and no other process can see that it still runs. */
  async #warnOfOverrun(name: string, running: Promise<unknown>): Promise<void> {
    let hasEnded = false
    const ended = running.then(ignore, ignore).then(() => (hasEnded = true))
    await this.liveness.waiters.settled(ended, { timeoutMs: OVERRUN_MS })
    if (hasEnded || this.liveness.isClosed) return
    this.logger.warn(
      { node: this.node.id, task: name, afterMs: OVERRUN_MS },
      'A task is still running after its signal aborted: another process may be running it too. Stop the task when its signal aborts',
    )
  }

  /** @param handsVoteOver - a later step does that, and only if the goodbye has counted */
  async #close(handsVoteOver: boolean): Promise<void> {
    const { isClosed } = this.liveness
    this.liveness.end(new RaftError('RAFT_STOPPED', 'the cluster was closed here'))
    this.#silence.stop()
    this.#ticker.stop()
    // The node has stopped or failed: it reaches nobody any more.
    if (isClosed) return
    const tasks = new Waiters(this.clock)
    void Promise.all(this.#tasks).then(() => tasks.end(new RaftError('RAFT_STOPPED', 'all tasks have ended')))
    const ended = tasks.pause(TASKS_MS)
    await (handsVoteOver && this.#tasks.size > 0 ? this.liveness.linger(ended) : ended)
    await this.liveness.leave(LEAVE_MS).catch((error: unknown) => {
      const { id } = this.node
      this.logger.warn(
        { node: id, reason: textOf(error) },
        'The others could not be told that this process is closed: they wait for its silence',
      )
    })
  }

  /**
   * The session retries through changes of the leader. This loop only moves a command on to the next session or the next life of the
   * process. The command is made for those that it goes through; null ends the call.
   */
  async #send(commandFor: (link: Registration) => unknown, kind: CommandKind, call: CallOptions): Promise<unknown> {
    const left = this.deadline(call)
    for (;;) {
      const link = await this.liveness.registered(left())
      const command = commandFor(link)
      if (command === null) return null
      try {
        const { result } = await link.session.propose(command, left())
        // The life was over before the command was applied: it did nothing, and there will be another life.
        if (kind === 'foreign' || (result as ClusterAnswer).type !== 'ended') return result
      } catch (error) {
        // Somebody stopped the node itself. Callers that retry forever have to learn that it is over.
        if (isRaftError(error, 'RAFT_STOPPED')) this.liveness.end(error)
        if (this.#isJustRaising(error) && (left().timeoutMs ?? 0) > RETRY_MS) {
          await this.liveness.waiters.pause(RETRY_MS, call.signal)
          continue
        }
        if (!isRaftError(error, 'RAFT_SESSION_EXPIRED')) throw error
        this.liveness.expired(link)
        if (error.outcome === 'unknown' && kind !== 'repeatable') throw error
      }
    }
  }

  /** In a new cluster that has asked for queues, a state of the application is refused until the version for both is in force. */
  #isJustRaising(error: unknown): boolean {
    return isRaftError(error, 'RAFT_VERSION') && error.retryable && this.state.versionInForce < this.state.wantedVersion
  }
}
