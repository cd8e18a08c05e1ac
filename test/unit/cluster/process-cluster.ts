// Starts and stops `openCluster` processes of one cluster, on a manual clock and an in-memory network.
import { type Logger, MemoryNetwork, memoryStorage, type RaftStorage, type SnapshotPolicy } from 'helios-raft'
import { type Cluster, type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { TestClock } from '../../support/test-cluster.js'
import { isNewClusterWarning } from '../../support/new-cluster-warning.js'

export const ALIVE_MS = 1_000
/**
 * Time without a heartbeat after which a voter is replaced (`GONE_MS`), and after which a member is no longer expected
 * back (`LONG_GONE_MS`).
 */
export const GONE_MS: number = 3 * ALIVE_MS
export const LONG_GONE_MS: number = 60 * ALIVE_MS

/** Warnings that a node logs on every leadership transfer; they are not recorded. */
const IGNORED_WARNINGS = ['Stepping down']

export interface ProcessOptions extends ClusterOptions {
  /** The node option `maxVersion`, which is merged into the test's default node options. */
  readonly maxVersion?: number
}

export class ProcessCluster {
  readonly clock = new TestClock()
  readonly network = new MemoryNetwork()
  readonly running = new Map<string, Cluster>()
  /** Logged warnings and errors, each prefixed with the process id. */
  readonly warnings: string[] = []
  readonly #disks = new Map<string, RaftStorage>()
  readonly #snapshot: SnapshotPolicy | undefined
  #initialMembers: Readonly<Record<string, string>> = {}

  constructor({ snapshot }: { readonly snapshot?: SnapshotPolicy } = {}) {
    this.#snapshot = snapshot
  }

  async bootstrap(ids: readonly string[], optionsOf: (id: string) => ProcessOptions = () => ({})): Promise<void> {
    await this.openAll(ids, optionsOf)
    await this.until(() => ids.every((id) => this.of(id).health().ready))
  }

  /** Opens the initial members of a new cluster, without waiting for a leader. */
  async openAll(ids: readonly string[], optionsOf: (id: string) => ProcessOptions): Promise<void> {
    this.#initialMembers = Object.fromEntries(ids.map((id) => [id, id]))
    for (const id of ids) await this.open(id, optionsOf(id))
  }

  /** Starts the first process alone, and lets the others join it one by one. */
  async grow(ids: readonly string[], options: ClusterOptions = {}): Promise<void> {
    await this.bootstrap(ids.slice(0, 1), () => options)
    for (const id of ids.slice(1)) await this.add(id, options)
  }

  async makeLeader(id: string): Promise<void> {
    if (this.leader.node.id !== id) await this.settled(this.leader.node.transferLeadership(id))
    await this.run(100)
  }

  /** Opens the process, reusing its previous disk if it had one. Resolves when it is running. */
  async open(id: string, { maxVersion, ...options }: ProcessOptions = {}): Promise<Cluster> {
    const storage = 'storage' in options ? options.storage : (this.#disks.get(id) ?? memoryStorage())
    if (storage !== undefined) this.#disks.set(id, storage)
    const place = id in this.#initialMembers ? { members: this.#initialMembers } : { join: [...this.running.keys()] }
    const warn = (_: object, text: string): void => {
      if (!IGNORED_WARNINGS.includes(text) && !isNewClusterWarning(text)) this.warnings.push(`${id}: ${text}`)
    }
    const logger: Logger = { debug() {}, info() {}, warn, error: warn }
    const node = {
      clock: this.clock,
      logger,
      electionTimeoutMs: 200,
      heartbeatIntervalMs: 50,
      snapshot: this.#snapshot,
      maxVersion,
    }
    const transport = this.network.transport(id)
    const cluster = await this.settled(
      openCluster({ id, ...place, transport, aliveMs: ALIVE_MS, node, ...options, storage }),
    )
    this.running.set(id, cluster)
    return cluster
  }

  /** Like `open`, but resolves when the process has caught up and the cluster has reacted to that. */
  async add(id: string, options: ProcessOptions = {}): Promise<Cluster> {
    const cluster = await this.open(id, options)
    await this.settled(cluster.map('arrivals').set(id, true))
    await this.run(100)
    return cluster
  }

  of(id: string): Cluster {
    const cluster = this.running.get(id)
    if (cluster === undefined) throw new Error(`${id} does not run`)
    return cluster
  }

  async close(id: string, options?: Parameters<Cluster['close']>[0]): Promise<void> {
    await this.settled(this.of(id).close(options))
    this.running.delete(id)
  }

  /** Closes the process normally and discards its disk. */
  async closeAndWipe(id: string): Promise<void> {
    await this.close(id)
    this.#disks.delete(id)
  }

  /** Stops the node without notifying the other processes. */
  async kill(id: string): Promise<void> {
    const { node } = this.of(id)
    this.running.delete(id)
    await this.settled(node.stop({ transferMs: 0 }))
  }

  cutOff(id: string): void {
    for (const other of this.running.keys()) {
      if (other === id) continue
      this.network.cut(id, other)
      this.network.cut(other, id)
    }
  }

  get leader(): Cluster {
    const leader = [...this.running.values()].find(({ node }) => node.isLeader && node.status().quorumOk)
    if (leader === undefined) throw new Error('nobody leads')
    return leader
  }

  get followers(): readonly string[] {
    return this.voters.filter((id) => id !== this.leader.node.id && this.running.has(id))
  }

  get members(): readonly string[] {
    return this.leader.node.status().configuration.members.map(({ id }) => id)
  }

  get voters(): readonly string[] {
    const { members } = this.leader.node.status().configuration
    return members.flatMap(({ id, suffrage }) => (suffrage === 'voter' ? id : []))
  }

  async run(ms: number): Promise<void> {
    await this.clock.run(ms)
  }

  /** Advances the clock until `condition` holds. A condition that throws counts as false. */
  until(condition: () => boolean, withinMs = 10_000): Promise<void> {
    const holds = (): boolean => {
      try {
        return condition()
      } catch {
        // There is no leader yet.
        return false
      }
    }
    return this.clock.runUntil(holds, { stepMs: 10, withinMs, description: String(condition) })
  }

  settled<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settled(promise, { stepMs: 10, withinMs: 10_000, flushFirst: true })
  }

  async stop(): Promise<void> {
    for (const id of [...this.running.keys()]) await this.kill(id)
  }
}
