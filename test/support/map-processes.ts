// Test cluster of processes that share replicated maps: full nodes on the in-memory network.
import { onTestFinished } from 'vitest'
import { announceVersions } from '../../src/cluster/engine/announce-versions.js'
import { Engine } from '../../src/cluster/engine/engine.js'
import { ClusterMaps } from '../../src/cluster/maps/map.js'
import { ClusterState } from '../../src/cluster/state/cluster-state.js'
import { MemoryNetwork, memoryStorage, RaftNode, type RaftStorage } from '../../src/index.js'
import { PacedClock } from './paced-clock.js'

const ignore = (): void => undefined
const SILENT = { debug: ignore, info: ignore, warn: ignore, error: ignore }

export interface MapProcess {
  readonly node: RaftNode
  readonly state: ClusterState
  readonly engine: Engine
  readonly maps: ClusterMaps
}

export class MapProcesses {
  readonly network: MemoryNetwork = new MemoryNetwork({ seed: 1 })
  readonly #clock = new PacedClock()
  readonly #ids: readonly string[]
  readonly #storages = new Map<string, RaftStorage>()
  readonly #running = new Set<MapProcess>()

  /** @param whenDone - registers the cleanup to run when the test ends */
  constructor(ids: readonly string[], whenDone: (stop: () => Promise<void>) => void = onTestFinished) {
    this.#ids = ids
    whenDone(() => this.stop(...this.#running))
  }

  storageOf(id: string): RaftStorage {
    const storage = this.#storages.get(id) ?? memoryStorage()
    this.#storages.set(id, storage)
    return storage
  }

  async start(id: string, options: object = {}): Promise<MapProcess> {
    const state = new ClusterState()
    const node = new RaftNode({
      id,
      bootstrap: this.#ids.map((each) => ({ id: each, address: each })),
      stateMachine: state,
      transport: this.network.transport(id),
      clock: this.#clock,
      logger: SILENT,
      electionTimeoutMs: 150,
      heartbeatIntervalMs: 30,
      ...this.storageOf(id),
      ...options,
    }) as unknown as RaftNode
    const wrap = (command: unknown): unknown => command
    const engine = new Engine({ node, clock: this.#clock, logger: SILENT, state, aliveMs: 10_000, wrap })
    const process = { node, state, engine, maps: new ClusterMaps(engine) }
    this.#running.add(process)
    await node.start()
    announceVersions(node, state, { cluster: state })
    engine.begin()
    return process
  }

  /** Closes every engine before stopping any node, so that a quorum is still up to commit the closes. */
  async stop(...processes: readonly MapProcess[]): Promise<void> {
    await Promise.all(processes.map(({ engine }) => engine.close()))
    await Promise.all(processes.map(({ node }) => node.stop({ transferMs: 0 })))
    for (const process of processes) this.#running.delete(process)
  }

  /** Starts all processes and resolves with them once they are ready. */
  async startAll(options: object = {}): Promise<MapProcess[]> {
    const all = await Promise.all(this.#ids.map((id) => this.start(id, options)))
    await Promise.all(all.map(({ node }) => node.ready({ timeoutMs: 60_000 })))
    return all
  }
}
