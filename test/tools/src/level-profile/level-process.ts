// The context that the clients and feed readers of one running process share: its databases, its virtual time, and the
// recording of calls. Their tasks end when the process dies, because a dead process receives no events.
import { LevelError, type LevelSource, ReplicatedLevel } from '../../../../dist/abstract-level/index.js'
import { isRaftError, textOf } from '../../../../dist/errors.js'
import type { AnyRaftNode } from '../../../../dist/node/raft-node.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import type { Incarnation } from '../../../../dist/testing/cluster/incarnation.js'
import type { LevelCommand } from './level-ledger.js'
import type { LevelContext, LevelMachine } from './level-machine.js'
import type { Input, Output } from './level-model.js'

export type LevelIncarnation = Incarnation<LevelCommand, unknown, LevelMachine>

/** The error codes that the injected faults can cause. */
const EXPECTED_CODES = ['LEVEL_CONNECTION_LOST', 'LEVEL_DATABASE_NOT_OPEN', 'LEVEL_IO_ERROR']

export class LevelProcess {
  readonly incarnation: LevelIncarnation
  readonly context: LevelContext
  /** The incarnation's databases, by name. */
  readonly databases: ReadonlyMap<string, ReplicatedLevel>
  /** The number of tasks that are still running. */
  taskCount = 0

  constructor(incarnation: LevelIncarnation, context: LevelContext) {
    this.incarnation = incarnation
    this.context = context
    const { databases, timeoutMs } = context.settings
    const source = sourceOf(incarnation, context)
    this.databases = new Map(databases.map((name) => [name, new ReplicatedLevel(source, name, { timeoutMs })]))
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
    const { node, gate, number } = this.incarnation
    const { timeline, trace } = this.context.world
    const call = this.context.ledger.begin(client, input, `${input.database} on ${node.id} #${number}`)
    const end = (): void => void (call.returnedMs = Math.min(call.returnedMs, timeline.nowMs))
    const { outcome, output } = await run(end).then(
      (result) => ({ outcome: 'ok' as const, output: result }),
      (error: unknown) => ({ outcome: this.outcomeOf(error), output: undefined }),
    )
    if (gate.isDead) return undefined
    call.outcome = outcome
    if (outcome !== 'unknown') end()
    if (output !== undefined) call.output = output
    this.count(`${input.type}.${outcome}`)
    trace.record(timeline.nowMs, node.id, 'level', { client, outcome, output: JSON.stringify(output ?? null) })
    return output
  }

  /** Returns the outcome of a call that failed with `error`. An error that no fault explains is a violation. */
  outcomeOf(error: unknown): 'rejected' | 'unknown' {
    if (error instanceof LevelError && EXPECTED_CODES.includes(error.code)) return error.outcome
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
}

function sourceOf(incarnation: LevelIncarnation, { bug }: LevelContext): LevelSource {
  const node = incarnation.node as unknown as AnyRaftNode
  const machine = incarnation.stateMachine.state
  if (bug === 'barrierSkipped') {
    const openSession = node.openSession.bind(node)
    return { machine, node: { openSession, read: () => Promise.resolve() } as unknown as AnyRaftNode }
  }
  if (bug !== 'writeRetried') return { node, machine }
  const propose: LevelSource['propose'] = async (command, options) =>
    (await node.propose(command, options).catch(() => node.propose(command, options))).result
  return { node, machine, propose }
}
