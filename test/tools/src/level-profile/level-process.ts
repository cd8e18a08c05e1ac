// The context that the clients and feed readers of one running process share: its databases, its virtual time, and the
// recording of calls. Their tasks end when the process dies, because a dead process receives no events.
import { LevelError, type LevelSource, ReplicatedLevel } from '../../../../dist/abstract-level/index.js'
import { storeOfState } from '../../../../dist/abstract-level/state/level-state.js'
import type { LevelStore } from '../../../../dist/abstract-level/state/level-store.js'
import { Maintenance } from '../../../../dist/abstract-level/state/maintenance.js'
import { isRaftError, textOf } from '../../../../dist/base/errors.js'
import type { StateHost } from '../../../../dist/node/layer-access.js'
import type { AnyRaftNode } from '../../../../dist/node/raft-node.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import type { Incarnation } from '../../../../dist/testing/cluster/incarnation.js'
import { Keyspace } from './keyspace.js'
import type { Call, Outcome } from './level-ledger.js'
import type { LevelContext, LevelMachine } from './level-machine.js'
import { brief, type Input, type Output } from './level-model.js'
import { SUBLEVEL } from './level-settings.js'
import type { LevelCommand } from './log-replay.js'

export type LevelIncarnation = Incarnation<LevelCommand, unknown, LevelMachine>

/** The error codes that the injected faults can cause. */
const EXPECTED_CODES = ['LEVEL_CONNECTION_LOST', 'LEVEL_DATABASE_NOT_OPEN', 'LEVEL_IO_ERROR']
/** The error codes for a write that needs format 2, while a member that is down holds that back. */
const HELD_BACK_CODES = ['LEVEL_TOO_LARGE', 'LEVEL_NOT_SUPPORTED']

interface ProcessOptions {
  readonly random: SimulationRandom
  /** Whether the run is in its fault phase. */
  readonly hasFaults: () => boolean
}

export class LevelProcess {
  readonly incarnation: LevelIncarnation
  readonly context: LevelContext
  /** The number of tasks that are still running. */
  taskCount = 0
  readonly #keyspaces = new Map<string, readonly Keyspace[]>()

  constructor(incarnation: LevelIncarnation, context: LevelContext, { random, hasFaults }: ProcessOptions) {
    this.incarnation = incarnation
    this.context = context
    const { databases, keys, timeoutMs, retentions } = context.settings
    const { tickDelayMs } = context.settings
    if (tickDelayMs > 0) this.#delayTicks(() => (hasFaults() ? random.between(0, tickDelayMs) : 0))
    const source = sourceOf(incarnation, context)
    const consistency = context.bug === 'barrierSkipped' ? 'local' : 'linearizable'
    for (const name of databases) {
      const db = new ReplicatedLevel(source, name, { timeoutMs, consistency, retentionBytes: random.pick(retentions) })
      const levels = [db, db, db.sublevel(SUBLEVEL) as unknown as ReplicatedLevel]
      this.#keyspaces.set(
        name,
        levels.map((level) => new Keyspace(name, level, keys)),
      )
    }
  }

  /** Returns the keyspaces to draw from. The first is the database itself. */
  keyspacesOf(database: string): readonly Keyspace[] {
    return this.#keyspaces.get(database) ?? []
  }

  /** Runs a task, and reports a violation if the task throws. */
  spawn(task: () => Promise<void>): void {
    this.taskCount += 1
    task().then(
      () => (this.taskCount -= 1),
      (error: unknown) => this.fail('exception', textOf(error)),
    )
  }

  pause(ms: number): Promise<void> {
    const { timeline } = this.context.world
    return new Promise((resolve) => timeline.after(ms, () => this.incarnation.gate.enter('work', resolve)))
  }

  /**
   * Makes a call and records it. Returns the call's output, or undefined if it failed.
   * @param run - makes the call. It may call `onPinned` as soon as the data to be read is fixed, which records that
   * moment as the end of the call.
   */
  async call<T extends Output>(
    client: number,
    input: Input,
    run: (onPinned: () => void) => Promise<T>,
  ): Promise<T | undefined> {
    const { node, number } = this.incarnation
    const { ledger } = this.context
    const call = ledger.begin(input, `${input.database} on ${node.id} #${number}`)
    const { outcome, output } = await run(() => ledger.pin(call)).then(
      (result) => ({ outcome: 'ok' as const, output: result }),
      (error: unknown) => ({ outcome: this.outcomeOf(error), output: undefined }),
    )
    this.end(client, call, outcome, output)
    return this.incarnation.gate.isDead ? undefined : output
  }

  /** Records the end of a call, unless the process has died. */
  end(client: number, call: Call, outcome: Outcome, output: Output | undefined): void {
    const { node, gate } = this.incarnation
    const { timeline, trace } = this.context.world
    if (gate.isDead) return
    this.context.ledger.end(call, outcome, output)
    this.count(`${call.input.type}.${outcome}`)
    trace.record(timeline.nowMs, node.id, 'level', { client, outcome, output: brief(output ?? null) })
  }

  /** Returns the outcome of a call that failed with `error`. An error that no fault explains is a violation. */
  outcomeOf(error: unknown): 'rejected' | 'unknown' {
    if (error instanceof LevelError && EXPECTED_CODES.includes(error.code)) return error.outcome
    if (error instanceof LevelError && HELD_BACK_CODES.includes(error.code) && error.retryable) return error.outcome
    if (isRaftError(error) && error.code !== 'RAFT_INVALID_OPTION') return error.outcome
    this.fail('call-error', `a call rejected with ${textOf(error)}`)
    return 'unknown'
  }

  count(bucket: string): void {
    this.context.world.coverage.count(`level.${bucket}`)
  }

  fail(check: Check, problem: string): void {
    const { node, gate } = this.incarnation
    if (!gate.isDead) this.context.world.invariants.fail(check, `${node.id}: ${problem}`)
  }

  /**
   * Delays the ticks that the state proposes for itself, so that faults and calls fall between the steps of its work.
   * Call it before a database is opened, because a state keeps its first host.
   */
  #delayTicks(delayMs: () => number): void {
    const { node, stateMachine } = this.incarnation
    const propose = async (tick: LevelCommand): Promise<unknown> => {
      // Don't delay the tick that moves the state to format 2.
      if (stateMachine.state.stats().format === 2) await this.pause(delayMs())
      return (await node.propose(tick)).result
    }
    Maintenance.of(storeOfState.get(stateMachine.state) as LevelStore, { node, propose } as StateHost)
  }
}

function sourceOf(incarnation: LevelIncarnation, { bug }: LevelContext): LevelSource {
  const node = incarnation.node as unknown as AnyRaftNode
  const machine = incarnation.stateMachine.state
  if (bug !== 'writeRetried') return { node, machine }
  const propose: LevelSource['propose'] = async (command, options) =>
    (await node.propose(command, options).catch(() => node.propose(command, options))).result
  return { node, machine, propose }
}
