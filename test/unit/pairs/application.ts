// An application of three `openCluster` processes with a Level database, in memory and on virtual time, and the events
// of test/feature-pairs.md that can happen to it.
import { type Clock, memoryStorage, type RaftStorage, restoreBackup } from 'helios-raft'
import { LevelState, ReplicatedLevel, type ReplicatedLevelOptions } from 'helios-raft/abstract-level'
import type { Cluster, ClusterLimits } from 'helios-raft/cluster'
import { expect, onTestFinished } from 'vitest'
import type { Databases, LevelOpenContext } from '../../../src/abstract-level/state/database.js'
import { memoryDatabases } from '../../../src/testing/disk/memory-level.js'
import { SILENT } from '../../support/fake-runtime.js'
import { ProcessCluster } from '../cluster/process-cluster.js'
import { collect, joined, stream } from '../node/backup-helpers.js'
import { Volume } from '../node/disk-reserve/space-cluster.js'

export const IDS = ['a', 'b', 'c'] as const
export const ALIVE_MS = 5_000
export const HOUR_MS = 3_600_000
/** A low limit on log entries, so that a large write needs little data. */
const COMMAND_BYTES = 16_384

interface Disk {
  readonly storage: RaftStorage
  readonly databases: Databases
}

type Program = (cluster: Cluster) => unknown

export class Application extends ProcessCluster {
  /** How far each process's wall clock is ahead. */
  readonly skewMs: Record<string, number> = {}
  /** The node option of the processes that start from now on. */
  forwardProposals = true
  readonly #volume = new Volume()
  readonly #disks = new Map<string, Disk>()
  #limits: ClusterLimits | undefined
  #reserveBytes = 1
  #program: Program = () => {}

  /** Starts the processes, with `a` as the leader. They stop when the test ends. */
  static async start(limits?: ClusterLimits): Promise<Application> {
    const app = new Application()
    app.#limits = limits
    onTestFinished(() => app.stop())
    await app.bootstrap(IDS)
    await app.makeLeader('a')
    await app.until(() => IDS.every((id) => app.state(id).stats().format === 2))
    return app
  }

  /** Runs `program` in each process, now and whenever one starts. */
  async runEverywhere(program: Program): Promise<void> {
    this.#program = program
    await this.settled(Promise.all([...this.running.values()].map(program)))
  }

  override async open(id: string): Promise<Cluster> {
    const { storage, databases } = this.#diskOf(id)
    const level = new LevelState()
    const open = level.disk.open.bind(level.disk)
    level.disk.open = (context) => open({ ...context, simulatedDatabases: () => databases } as LevelOpenContext)
    const clock: Clock = {
      now: () => this.clock.now(),
      wallTime: () => this.clock.wallTime() + (this.skewMs[id] ?? 0),
      schedule: (atMs, fire) => this.clock.schedule(atMs, fire),
    }
    const timings = { electionTimeoutMs: 1_000, heartbeatIntervalMs: 250 }
    const node = {
      clock,
      logger: SILENT,
      ...timings,
      forwardProposals: this.forwardProposals,
      limits: { commandBytes: COMMAND_BYTES, diskReserveBytes: this.#reserveBytes },
    }
    const cluster = await super.open(id, { storage, node, states: { level }, aliveMs: ALIVE_MS, limits: this.#limits })
    await this.settled(Promise.resolve(this.#program(cluster)))
    return cluster
  }

  state(id: string): LevelState {
    return this.of(id).state('level').machine as LevelState
  }

  async level(id: string, options?: ReplicatedLevelOptions<string, string>): Promise<ReplicatedLevel> {
    const db = new ReplicatedLevel(this.of(id).state('level'), 'db', options)
    await this.settled(db.open())
    return db
  }

  /** Restarts the processes gracefully, one at a time. */
  async deploy(ids: readonly string[] = IDS, whileDown: (id: string) => unknown = () => {}): Promise<void> {
    for (const id of ids) {
      await this.close(id)
      await whileDown(id)
      const cluster = await this.open(id)
      await this.until(() => cluster.health().ready)
    }
  }

  async backUp(): Promise<Uint8Array> {
    return joined(await this.settled(collect(this.leader.node.backup())))
  }

  /** Loses all processes and disks, and starts `a` from the backup after an outage. */
  async restore(backup: Uint8Array, outageMs: number): Promise<Cluster> {
    await this.stop()
    this.#disks.clear()
    this.clock.jump(outageMs)
    await restoreBackup({ ...this.#diskOf('a').storage, member: { id: 'a', address: 'a' }, backup: stream(backup) })
    return this.open('a')
  }

  /** Makes the disk reserve larger than the free space. */
  fillDisks(): void {
    this.#reserve(this.#volume.freeBytes + 1)
  }

  /** Leaves so little of the reserve free that every write is refused, also one that adds no data. */
  exhaustDisks(): void {
    this.#reserve(100 * this.#volume.freeBytes)
  }

  freeDisks(): void {
    this.#reserve(1)
  }

  /** Adds map keys until not even a small one fits. */
  async fillMemory(): Promise<void> {
    const map = this.leader.map('ballast')
    for (let length = 8_192; length >= 1;) {
      await this.settled(map.set(`${map.size}`, 'x'.repeat(length))).catch((error: unknown) => {
        expect(error).toMatchObject({ code: 'RAFT_OVERLOADED' })
        length /= 2
      })
    }
  }

  /** Calls `action` once, when a process has just applied an entry after which `condition` holds. */
  onApplied<T>(id: string, condition: () => boolean, action: () => T): Promise<Awaited<T>> {
    const { node } = this.of(id)
    return new Promise((resolve) => {
      const check = (): void => {
        if (!condition()) return
        node.off('applied', check)
        resolve(Promise.resolve(action()))
      }
      node.on('applied', check)
    })
  }

  #reserve(diskReserveBytes: number): void {
    this.#reserveBytes = diskReserveBytes
    for (const { node } of this.running.values()) node.reconfigure({ limits: { diskReserveBytes } })
  }

  #diskOf(id: string): Disk {
    const disk = this.#disks.get(id) ?? { storage: memoryStorage(), databases: memoryDatabases() }
    this.#volume.holdLog(disk.storage)
    this.#disks.set(id, disk)
    return disk
  }
}

export const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at)

/** A task that runs until its signal aborts. */
export const untilAborted = ({ signal }: { readonly signal: AbortSignal }): Promise<void> =>
  new Promise((resolve) => signal.addEventListener('abort', () => resolve()))

/** Returns 200 puts, whose keys alone exceed a log entry. */
export const largeBatch = (value = 'value'): { type: 'put'; key: string; value: string }[] =>
  range(200).map((at) => ({ type: 'put', key: `${at}`.padStart(400, '0'), value }))
