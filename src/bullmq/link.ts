// What all backends of one cluster share in a process: the link to the replicated state, notifications of its changes,
// and the locks.
import type { Engine } from '../cluster/engine/engine.js'
import { THIRD_VERSION } from '../cluster/state/command-schema.js'
import { THIRD_WANTED } from '../cluster/state/cluster-state.js'
import type { Incarnation } from '../cluster/state/part.js'
import type { BullCommand, BullRequest, Outcome, Outcomes, Refused } from '../cluster/state/bullmq/commands.js'
import type { BullJob } from '../cluster/state/bullmq/job.js'
import type { Store } from '../cluster/state/bullmq/store.js'
import { BullTable } from '../cluster/state/bullmq/table.js'
import { VersionGate } from '../cluster/engine/version-gate.js'
import type { CallOptions } from '../node/options/call-options.js'
import { turnScheduler } from '../node/platform/system-clock.js'
import { LogClock } from '../state-machines/log-clock.js'
import { whole } from './job-json.js'
import { Locks } from './locks.js'

/** Deadline of the calls of producers and dashboards, ms: about as long as ioredis tries. */
const CALL = { timeoutMs: 10_000 }
/** How long a close of the cluster waits for jobs that run, ms: as for those of `cluster.queue`. */
const CLOSE_MS = 5_000

export type OutcomeOf<Request extends BullRequest> = Request['type'] extends keyof Outcomes
  ? Outcomes[Request['type']]
  : number

/** What the link asks of a client of this process. */
export interface Listener {
  /** Whether it has a job that has begun. */
  readonly isBusy: boolean
  given(job: BullJob): void
  /** The life of the process has ended, or a snapshot replaced entries. */
  lookAgain(): void
  withdraw(): Promise<void>
}

export class Link {
  readonly engine: Engine
  readonly locks: Locks = new Locks(this)
  /** By their numbers. */
  readonly clients: Map<number, Listener> = new Map()
  /** BullMQ's version, once a Queue has reported it. */
  version: string | null = null
  readonly #gate: VersionGate
  readonly #logClock: LogClock
  readonly #inTurn: (run: () => void) => void
  /** By queue; those under null wait for any. */
  readonly #waiters = new Map<string | null, Set<() => void>>()
  #ready: Promise<void> | null = null
  #isReady = false
  #isClosing = false
  #turn: Promise<void> | null = null
  #before: Promise<void> = Promise.resolve()
  #lastClient = 0

  constructor(engine: Engine) {
    const { state, clock, node, liveness } = engine
    this.engine = engine
    this.#gate = new VersionGate(engine, { version: THIRD_VERSION, wanted: THIRD_WANTED, what: 'queues of BullMQ' })
    this.#logClock = new LogClock({ logTime: () => state.logTime, now: () => clock.now() })
    this.#inTurn = turnScheduler(clock)
    node.on('applied', () => this.#logClock.observe())
    state.events.on('bullmq', (queues, given) => {
      for (const job of given) if (job.run !== null) this.clients.get(job.run.client)?.given(job)
      for (const queue of queues) this.wake(queue)
      this.wake(null)
    })
    state.events.on('ended', () => this.#lookAgain())
    let before = this.store
    state.events.on('restored', () => {
      // `waitUntilFinished` would wait forever for an event that the snapshot has skipped.
      this.store.recallEnds(before.lastNumber)
      before = this.store
      this.#lookAgain()
    })
    liveness.closeSignal.addEventListener('abort', () => {
      this.locks.clear()
      this.#wakeAll()
    })
  }

  get store(): Store {
    return this.engine.state.parts.bullmq.store
  }

  /** Whether this node has caught up with what the cluster had when the process joined. */
  get isReady(): boolean {
    return this.#isReady
  }

  /** No job begins any more. */
  get isClosing(): boolean {
    return this.#isClosing || this.engine.liveness.isClosed
  }

  get logTime(): number {
    return this.#logClock.now()
  }

  /** An empty one if there is none. */
  table(queue: string): BullTable {
    return this.store.tables.get(queue) ?? new BullTable(queue)
  }

  nextClient(): number {
    return ++this.#lastClient
  }

  /** One promise for all who wait, so that their commands keep their order. @throws RaftError RAFT_VERSION, RAFT_TIMEOUT, RAFT_STOPPED */
  ready(): Promise<void> {
    this.#ready ??= this.#becomeReady().catch((error: unknown) => {
      this.#ready = null
      throw error
    })
    return this.#ready
  }

  /** BullMQ programs rely on answers that come in a later turn of the event loop, as those of a server do. */
  turn(): Promise<void> {
    this.#turn ??= new Promise((resolve) =>
      this.#inTurn(() => {
        this.#turn = null
        resolve()
      }),
    )
    return this.#turn
  }

  /** Runs it in the next turn, and lets no command of `ask` overtake one that it sends. */
  first(run: () => void): void {
    this.#before = this.turn().then(run)
  }

  /** Resolves when this node has all that was committed before. @throws RaftError as `sync` of the cluster */
  async sync(options: CallOptions = CALL): Promise<void> {
    await this.ready()
    await this.engine.node.read(() => undefined, options)
  }

  /** Applied once. @throws RaftError RAFT_VERSION, and as `propose` of the engine */
  async ask<Request extends BullRequest>(queue: string, request: Request): Promise<OutcomeOf<Request> | Refused> {
    const command = commandOf(queue, request)
    await this.ready()
    await this.#before
    return (await this.engine.propose('bullmq', command, CALL)).outcome as OutcomeOf<Request> | Refused
  }

  /**
   * For workers: retried until it succeeds, which for a malformed command means forever. So user input goes through
   * `textOf` or `whole` first. Null when that life of the process is over.
   * @throws RaftError RAFT_TOO_LARGE
   */
  async tell(life: Incarnation, queue: string, request: BullRequest): Promise<Outcome> {
    const answer = await this.engine.proposeUntilApplied(life, 'bullmq', commandOf(queue, request))
    return answer?.outcome ?? null
  }

  /** Resolves in a turn after the queue has changed, the time is over, or somebody calls `wake`. */
  async changed(queue: string | null, timeoutMs: number): Promise<void> {
    const { clock, liveness } = this.engine
    await new Promise<void>((resolve) => {
      const isTimed = Number.isFinite(timeoutMs) && !liveness.isClosed
      const wake = (): void => {
        timer?.cancel()
        waiters.delete(wake)
        if (waiters.size === 0) this.#waiters.delete(queue)
        resolve()
      }
      const timer = isTimed ? clock.schedule(clock.now() + timeoutMs, wake) : null
      const waiters = this.#waiters.get(queue) ?? new Set()
      this.#waiters.set(queue, waiters.add(wake))
    })
    await this.turn()
  }

  wake(queue: string | null): void {
    for (const wake of this.#waiters.get(queue) ?? []) wake()
  }

  /**
   * The first step of a close of the cluster: no job begins any more, and running jobs get time to finish. Null if none
   * is running.
   */
  drain(): Promise<void> | null {
    this.#isClosing = true
    const isBusy = (): boolean => [...this.clients.values()].some((client) => client.isBusy)
    if (!isBusy()) return null
    for (const client of this.clients.values()) void client.withdraw()
    const { clock, liveness } = this.engine
    const until = clock.now() + CLOSE_MS
    return (async () => {
      while (isBusy() && clock.now() < until && !liveness.isClosed) await this.changed(null, until - clock.now())
    })()
  }

  async #becomeReady(): Promise<void> {
    const left = this.engine.deadline(CALL)
    await this.engine.liveness.registered(left())
    await this.#gate.opened(left)
    this.#isReady = true
  }

  #lookAgain(): void {
    for (const client of this.clients.values()) client.lookAgain()
    this.#wakeAll()
  }

  #wakeAll(): void {
    for (const queue of [...this.#waiters.keys()]) this.wake(queue)
  }
}

/** BullMQ stamps jobs with `Date.now()`, so all that is compared with those stamps has to come from there, too. */
export function dateNow(): number {
  return whole(Date.now())
}

/** A request may bring its own `now`. */
function commandOf(queue: string, request: BullRequest): BullCommand {
  return { now: dateNow(), ...request, queue }
}
