// A cluster in memory and on virtual time whose nodes are set up as in production: each has `bootstrap` and `join`, and
// refuses a member that returns without its data.
import {
  consoleLogger,
  createStateMachine,
  diagnose,
  type Finding,
  type MemberSpec,
  MemoryNetwork,
  memoryStorage,
  RaftNode,
  type RaftNodeOptions,
} from 'helios-raft'
import { ManualClock } from 'helios-raft/testing'
import { onTestFinished } from 'vitest'

export type SupervisedNode = RaftNode<number, unknown>
type Options = Partial<RaftNodeOptions<number, unknown>>

export const membersOf = (...ids: string[]): MemberSpec[] => ids.map((id) => ({ id, address: id }))

/** A state machine that takes 6 s of virtual time to restore a snapshot, whose data it ignores. */
export function slowToRestore(clock: ManualClock): RaftNodeOptions<number, unknown>['stateMachine'] {
  return {
    apply: () => 0,
    async *snapshot() {
      yield new Uint8Array(1)
    },
    async restore(chunks) {
      await new Promise<void>((resolve) => clock.schedule(clock.now() + 6_000, resolve))
      for await (const _ of chunks);
    },
  }
}

export class SupervisedCluster {
  readonly clock = new ManualClock()
  readonly network = new MemoryNetwork()
  /** The nodes that are running. */
  readonly nodes = new Map<string, SupervisedNode>()
  readonly #disks = new Map<string, ReturnType<typeof memoryStorage>>()
  readonly #bootstrap: readonly MemberSpec[]
  readonly #optionsOf: (id: string) => Options

  constructor(bootstrap = membersOf('a', 'b', 'c'), optionsOf: (id: string) => Options = () => ({})) {
    this.#bootstrap = bootstrap
    this.#optionsOf = optionsOf
    onTestFinished(async () => {
      for (const id of [...this.nodes.keys()]) await this.kill(id)
    })
  }

  /** Starts every member, and waits until all are ready. */
  async create(): Promise<this> {
    for (const { id } of this.#bootstrap) await this.start(id)
    await this.clock.settle(Promise.all([...this.nodes.values()].map((node) => node.ready())))
    await this.pass(3_000)
    return this
  }

  async start(id: string, options: Options = {}): Promise<SupervisedNode> {
    const disk = this.#disks.get(id) ?? memoryStorage()
    this.#disks.set(id, disk)
    const node = new RaftNode<number, unknown>({
      id,
      bootstrap: this.#bootstrap,
      join: this.#bootstrap.map(({ address }) => address),
      stateMachine: createStateMachine({ initialState: { sum: 0 }, apply: (state, by: number) => (state.sum += by) }),
      transport: this.network.transport(id),
      clock: this.clock,
      seed: id.charCodeAt(0),
      logger: consoleLogger('silent'),
      ...disk,
      ...this.#optionsOf(id),
      ...options,
    })
    this.nodes.set(id, node)
    await this.clock.settle(node.start())
    return node
  }

  /** Stops a node gracefully, so that a leader hands over. */
  async stop(id: string, options: { readonly transferMs?: number } = {}): Promise<void> {
    const node = this.node(id)
    this.nodes.delete(id)
    await this.clock.settle(node.stop(options))
  }

  kill(id: string): Promise<void> {
    return this.stop(id, { transferMs: 0 })
  }

  /** Kills the nodes, and sets their data aside. Returns a function that puts the data back. */
  async wipe(...ids: string[]): Promise<() => void> {
    const disks = [...this.#disks].filter(([id]) => ids.includes(id))
    for (const id of ids) {
      await this.kill(id)
      this.#disks.delete(id)
    }
    return () => {
      for (const [id, disk] of disks) this.#disks.set(id, disk)
    }
  }

  async pass(ms: number): Promise<void> {
    const { clock } = this
    const until = clock.now() + ms
    // In steps, because `settle` gives up after a minute.
    while (clock.now() < until) {
      await clock.settle(new Promise<void>((resolve) => clock.schedule(Math.min(until, clock.now() + 30_000), resolve)))
    }
  }

  node(id: string): SupervisedNode {
    return this.nodes.get(id)!
  }

  get leader(): SupervisedNode {
    return [...this.nodes.values()].find((node) => node.isLeader)!
  }

  get findings(): readonly Finding[] {
    return diagnose([...this.nodes.values()].map((node) => node.status()))
  }
}
