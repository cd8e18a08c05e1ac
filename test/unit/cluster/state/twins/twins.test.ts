// Applies random commands to two replicas of the cluster's state, with limits so small that each is reached constantly.
// One replica runs without interruption, under the simulator's checkers. The other is repeatedly restored from a
// snapshot that is read only after further entries were applied.
// @module-tag slow
import { msgpackCodec } from 'helios-raft'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { BudgetPressure } from '../../../../../src/cluster/state/budgets.js'
import { BULL_LIMITS } from '../../../../../src/cluster/state/bullmq/limits.js'
import { type ClusterCommand, ClusterState } from '../../../../../src/cluster/state/cluster-state.js'
import { MAP_LIMITS } from '../../../../../src/cluster/state/maps/limits.js'
import { QUEUE_LIMITS } from '../../../../../src/cluster/state/queues/limits.js'
import { RATE_LIMITS } from '../../../../../src/cluster/state/rates.js'
import { RESERVE } from '../../../../../src/cluster/state/reserved.js'
import type { ApplyContext, SnapshotMeta } from '../../../../../src/interfaces/state-machine.js'
import { DataCheckers } from '../../../../tools/src/data-profile/data-checkers.js'
import { nextCommand } from './commands.js'
import { Draw } from './draw.js'
import { bySize } from '../../../../support/test-size.js'

const SEEDS = bySize({ quick: 2, standard: 20, full: 100 })
const ENTRIES = bySize({ quick: 600, full: 1_500 })

/**
 * Sequences of state versions. A run goes through one sequence, and applies an equal share of its entries under each
 * element.
 */
// biome-ignore format: a table
const VERSIONS = [[3, 4], [4, 5], [1, 2, 3, 3, 4, 5], [2, 4, 4], [3], [1, 5, 5, 5], [5], [4], [6, 7], [7], [3, 5, 6, 7, 7]]

// biome-ignore format: a table
const SMALL_BOUNDS: readonly (readonly [bounds: object, small: object])[] = [
  [BULL_LIMITS, { queues: 3, clients: 8, schedulers: 3, openJobs: 25, openSize: 8_000, openSizeWithResults: 9_000 }],
  [BULL_LIMITS, { endedSize: 2_500, logRows: 3, logSize: 320, metricPoints: 4, jobsOfWorker: 3, atOnce: 2 }],
  [QUEUE_LIMITS, { queues: 3, schedules: 3, openJobs: 15, openBytes: 1_000, endedBytes: 2_000, jobsOfProcess: 4, dueAtOnce: 2 }],
  [RATE_LIMITS, { names: 3, counters: 6, endsAtOnce: 1 }],
  [MAP_LIMITS, { maps: 8, keys: 12, bytes: 600, keysOfProcess: 3 }],
  [RESERVE, { items: 2 }],
]

interface Entry {
  readonly data: Uint8Array
  readonly context: ApplyContext
}

class Replica {
  readonly state = new ClusterState()
  readonly #pressure: BudgetPressure[] = []

  constructor() {
    this.state.events.on('pressure', (pressure) => this.#pressure.push(pressure))
    this.state.events.report = (error) => expect.fail(String(error))
  }

  /** Applies an entry, and returns the outcome that must be identical on all replicas. */
  apply({ data, context }: Entry) {
    const { state } = this
    const answer = state.apply(msgpackCodec.decode(data) as ClusterCommand, context)
    const sizes = { usage: state.usage(), heapBytes: state.heapBytes }
    return { answer, digest: state.digest(), nextDue: state.nextDue(), ...sizes, pressure: this.#pressure.splice(0) }
  }

  async snapshotBytes(): Promise<Buffer> {
    const chunks: Buffer[] = []
    for await (const chunk of this.state.snapshot()) chunks.push(Buffer.from(chunk))
    return Buffer.concat(chunks)
  }
}

type Outcome = ReturnType<Replica['apply']>

class Twins {
  readonly steady = new Replica()
  #restored = new Replica()
  /** A snapshot that was started but not yet read, and the entries that were applied since. */
  #pending: { chunks: AsyncIterable<Uint8Array>; meta: SnapshotMeta; later: [Entry, Outcome][] } | null = null

  get hasSnapshot(): boolean {
    return this.#pending !== null
  }

  apply(entry: Entry): Outcome {
    const outcome = this.steady.apply(entry)
    this.#expectSame(entry, outcome)
    this.#pending?.later.push([entry, outcome])
    return outcome
  }

  beginSnapshot(): void {
    const { state } = this.#restored
    const meta = { lastIncludedTimestamp: state.logTime, configuration: { stateVersion: state.versionInForce } }
    this.#pending = { chunks: state.snapshot(), meta: meta as SnapshotMeta, later: [] }
  }

  async restore(): Promise<void> {
    const { chunks, meta, later } = this.#pending!
    this.#pending = null
    this.#restored = new Replica()
    await this.#restored.state.restore(chunks, meta)
    for (const [entry, outcome] of later) this.#expectSame(entry, outcome)
    const one = await this.#restored.snapshotBytes()
    const other = await this.steady.snapshotBytes()
    if (!one.equals(other)) expect(one.toString('latin1'), 'the snapshots').toBe(other.toString('latin1'))
  }

  #expectSame(entry: Entry, expected: Outcome): void {
    const outcome = this.#restored.apply(entry)
    if (JSON.stringify(outcome) === JSON.stringify(expected)) return
    const at = { ...entry.context, command: msgpackCodec.decode(entry.data) }
    expect({ at, ...outcome }).toEqual({ at, ...expected })
  }
}

function shrinkBounds(): void {
  const usual = SMALL_BOUNDS.map(([bounds]) => [bounds, { ...bounds }] as const)
  onTestFinished(() => {
    for (const [bounds, values] of usual) Object.assign(bounds, values)
  })
  for (const [bounds, small] of SMALL_BOUNDS) Object.assign(bounds, small)
}

describe('ClusterState', () => {
  it.each(Array.from({ length: SEEDS }, (_, at) => at + 1))(
    'a replica that is repeatedly restored from snapshots while its budgets are full matches an uninterrupted replica, and no job is lost (seed %i)',
    async (seed) => {
      if (seed % 7 !== 0) shrinkBounds()
      const twins = new Twins()
      const { state } = twins.steady
      const draw = new Draw(seed, state)
      const versions = VERSIONS[seed % VERSIONS.length]!
      let command: ClusterCommand = ['tick']
      const fail = (check: string, problem: string): void =>
        expect.fail(`${check}: ${problem}, after ${JSON.stringify(command)}`)
      const checkers = new DataCheckers({ invariants: { fail }, coverage: { count: () => {} } })
      for (let index = 1; index <= ENTRIES; index++) {
        draw.time += draw.chance(0.004) ? draw.of(61_000, 9e7, 3e9) : draw.of(0, 0, 0, 0.5, 4, 15)
        const version = versions[Math.floor(((index - 1) / ENTRIES) * versions.length)]!
        command = state.beforePropose(nextCommand(draw, index))
        const context = { index, term: 1, timestamp: draw.time, version }
        const { answer, pressure } = twins.apply({ data: new Uint8Array(msgpackCodec.encode(command)), context })
        checkers.applied({ index, position: index, command, answer, state, pressure })
        if (!twins.hasSnapshot && draw.chance(0.04)) twins.beginSnapshot()
        if (twins.hasSnapshot && draw.chance(0.25)) await twins.restore()
      }
    },
  )
})
