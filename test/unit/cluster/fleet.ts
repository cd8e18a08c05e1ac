// Processes that open one cluster, come and go, on a clock that a test moves and a network in memory.
import { type Logger, MemoryNetwork, memoryStorage, type RaftStorage, type SnapshotPolicy } from 'helios-raft'
import { type Cluster, type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { ManualClock } from '../../support/test-cluster.js'

export const ALIVE_MS = 1_000
/** The silences after which a voter is replaced, and after which nobody counts on it any more. */
export const GONE_MS: number = 3 * ALIVE_MS
export const LONG_GONE_MS: number = 60 * ALIVE_MS

/** What a node says whenever it hands the leadership over. */
const USUAL = ['Stepping down']

export class Fleet {
  readonly clock = new ManualClock()
  readonly network = new MemoryNetwork()
  readonly running = new Map<string, Cluster>()
  /** Each begins with the id of the process. */
  readonly warnings: string[] = []
  readonly #disks = new Map<string, RaftStorage>()
  readonly #snapshot: SnapshotPolicy | undefined
  #founders: Readonly<Record<string, string>> = {}

  constructor({ snapshot }: { readonly snapshot?: SnapshotPolicy } = {}) {
    this.#snapshot = snapshot
  }

  async found(ids: readonly string[], optionsOf: (id: string) => ClusterOptions = () => ({})): Promise<void> {
    this.#founders = Object.fromEntries(ids.map((id) => [id, id]))
    for (const id of ids) await this.open(id, optionsOf(id))
    await this.until(() => ids.every((id) => this.of(id).health().ready))
  }

  /** With the disk that it had before, if it had one. Resolves when it runs. */
  async open(id: string, options: ClusterOptions = {}): Promise<Cluster> {
    const storage = 'storage' in options ? options.storage : (this.#disks.get(id) ?? memoryStorage())
    if (storage !== undefined) this.#disks.set(id, storage)
    const place = id in this.#founders ? { members: this.#founders } : { join: [...this.running.keys()] }
    const warn = (_: object, text: string): void => {
      if (!USUAL.includes(text)) this.warnings.push(`${id}: ${text}`)
    }
    const logger: Logger = { debug() {}, info() {}, warn, error: warn }
    const node = {
      clock: this.clock,
      logger,
      electionTimeoutMs: 200,
      heartbeatIntervalMs: 50,
      snapshot: this.#snapshot,
    }
    const transport = this.network.transport(id)
    const cluster = await this.settled(
      openCluster({ id, ...place, transport, aliveMs: ALIVE_MS, node, ...options, storage }),
    )
    this.running.set(id, cluster)
    return cluster
  }

  /** The same, and resolves when it has caught up and the cluster has answered that. */
  async add(id: string, options: ClusterOptions = {}): Promise<Cluster> {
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

  /** It closes like any other, and its disk is thrown away. */
  async scrap(id: string): Promise<void> {
    await this.close(id)
    this.#disks.delete(id)
  }

  /** It says nothing to anybody. */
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

  /** A condition that throws doesn't hold yet. */
  async until(condition: () => boolean, withinMs = 10_000): Promise<void> {
    for (const end = this.clock.now() + withinMs; ; await this.run(10)) {
      try {
        if (condition()) return
      } catch {
        // Nobody leads.
      }
      if (this.clock.now() > end) throw new Error(`not within ${withinMs} ms: ${condition.toString()}`)
    }
  }

  async settled<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false
    const note = (): void => void (isSettled = true)
    promise.then(note, note)
    await this.run(0)
    await this.until(() => isSettled)
    return promise
  }

  async stop(): Promise<void> {
    for (const id of [...this.running.keys()]) await this.kill(id)
  }
}
