// A test cluster of three nodes with slow snapshots. Node `a` leads, and node `c` is stopped and needs a snapshot when
// it returns.
import { memoryStorage, RaftNode, type RaftNodeOptions, type RaftStatus, type RaftStorage } from 'helios-raft'
import { onTestFinished } from 'vitest'
import { CHUNK_BYTES, CHUNK_COUNT, SlowState } from './slow-snapshots.js'
import { bytes, memberOptions, TestClock, TestNetwork } from './test-cluster.js'

type Options = Partial<RaftNodeOptions<Uint8Array, void>>

const IDS = ['a', 'b', 'c']
/**
 * Time per chunk when a test slows down a snapshot or a restore, in ms. A whole snapshot then takes over 25 election
 * timeouts.
 */
export const SLOW_CHUNK_MS = 200

export async function startSlowCluster(options: Options = {}): Promise<SlowCluster> {
  const cluster = new SlowCluster(options)
  onTestFinished(() => cluster.stop())
  for (const id of IDS) await cluster.make(id).start()
  await cluster.until(() => cluster.statuses.every(({ ready }) => ready))
  await cluster.settled(cluster.node('c').stop({ transferMs: 0 }))
  await cluster.clock.run(300)
  for (let count = 0; count < 5; count++) await cluster.settled(cluster.node('a').propose(bytes(1)))
  await cluster.settled(cluster.node('a').takeSnapshot())
  return cluster
}

class SlowCluster {
  readonly clock = new TestClock()
  readonly network: TestNetwork = new TestNetwork(this.clock)
  readonly #options: Options
  readonly #nodes = new Map<string, RaftNode<Uint8Array, void>>()
  readonly #states = new Map<string, SlowState>()
  readonly #storages = new Map<string, RaftStorage>()

  constructor(options: Options) {
    this.#options = options
  }

  /** Creates a new RaftNode for this id. It reuses the stores of the previous one, as after a restart. */
  make(id: string): RaftNode<Uint8Array, void> {
    const storage = this.#storages.get(id) ?? memoryStorage()
    this.#storages.set(id, storage)
    const node = new RaftNode<Uint8Array, void>({
      ...memberOptions(id, IDS, this.clock),
      ...storage,
      transport: this.network.transport(id),
      stateMachine: this.state(id),
      snapshot: { trailingEntries: 0 },
      limits: { snapshotChunkBytes: CHUNK_BYTES },
      ...this.#options,
    })
    this.#nodes.set(id, node)
    return node
  }

  node(id: string): RaftNode<Uint8Array, void> {
    return this.#nodes.get(id)!
  }

  state(id: string): SlowState {
    const state = this.#states.get(id) ?? new SlowState(this.clock)
    this.#states.set(id, state)
    return state
  }

  get statuses(): readonly RaftStatus[] {
    return [...this.#nodes.values()].map((node) => node.status())
  }

  /** Starts the lagging node `c`, and runs until the leader has written about half of the full snapshot for it. */
  async prepareHalfway(): Promise<void> {
    this.state('a').takesMs.snapshot = SLOW_CHUNK_MS
    await this.make('c').start()
    await this.#untilHalfway('a', 'writing')
  }

  /**
   * Starts the lagging node `c`, and runs until it has received about half of the snapshot, and the leader knows that.
   */
  async receiveHalfway(): Promise<void> {
    this.network.isLost = ({ message }) =>
      message.type === 'installSnapshot' && message.chunk.length > 0 && 2 * message.offset >= message.sizeBytes
    await this.make('c').start()
    await this.#untilHalfway('c', 'receiving')
    await this.clock.run(50)
  }

  /** Starts the lagging node `c`, and runs until it has restored about half of the snapshot. */
  async restoreHalfway(): Promise<void> {
    this.state('c').takesMs.restore = SLOW_CHUNK_MS
    await this.make('c').start()
    await this.#untilHalfway('c', 'restoring')
  }

  /**
   * Stops node `c` in the middle of a restore, restarts it, and runs until it has restored about half of the snapshot
   * again.
   */
  async restartHalfway(): Promise<void> {
    await this.restoreHalfway()
    this.state('c').takesMs.restore = 0
    await this.settled(this.node('c').stop({ transferMs: 0 }))
    // Discard the state to simulate a crash, because a clean stop lets the restore finish and commit.
    this.#states.delete('c')
    this.state('c').takesMs.restore = SLOW_CHUNK_MS
    this.make('c')
      .start()
      .catch(() => undefined)
    await this.#untilHalfway('c', 'restoring')
  }

  until(condition: () => boolean): Promise<void> {
    return this.clock.runUntil(condition, { stepMs: 10, withinMs: 60_000 })
  }

  settled<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settled(promise, { stepMs: 10, withinMs: 60_000 })
  }

  async stop(): Promise<void> {
    await this.settled(Promise.all([...this.#nodes.values()].map((node) => node.stop({ transferMs: 0 }))))
  }

  #untilHalfway(id: string, activity: string): Promise<void> {
    return this.until(() => {
      const progress = this.node(id).status().snapshotProgress
      return progress?.activity === activity && 2 * progress.doneBytes >= CHUNK_COUNT * CHUNK_BYTES
    })
  }
}
