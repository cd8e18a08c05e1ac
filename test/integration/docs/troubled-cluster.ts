// Three nodes on a virtual clock, and the conditions that a sample must survive on them: each lasts until `end`.
import { createStateMachine, MemorySnapshotStore, RaftNode, sinceVersion, type AnyRaftNode } from 'helios-raft'
import { onTestFinished } from 'vitest'
import { memberOptions, TestClock, TestLogStore, TestNetwork } from '../../support/test-cluster.js'
import { RESERVE, Volume } from '../../unit/node/disk-reserve/space-cluster.js'

const IDS = ['a', 'b', 'c']
const QUIET = { debug() {}, info() {}, warn() {}, error() {} }

export type Trouble = 'an outage' | 'a rolling upgrade' | 'a full disk' | 'an overload'

/** The codes of the errors that each condition causes on a follower. */
export const CODES: Readonly<Record<Trouble, RegExp>> = {
  'an outage': /RAFT_(NO_LEADER|TIMEOUT)/,
  'a rolling upgrade': /RAFT_VERSION/,
  'a full disk': /RAFT_NO_SPACE/,
  'an overload': /RAFT_OVERLOADED/,
}
export const TROUBLES = Object.keys(CODES) as readonly Trouble[]

/** Adds up the `amount` of its commands. */
const createTotal = () =>
  createStateMachine({
    initialState: { total: 0 },
    apply: (state, { amount = 0, fingerprint }: { amount?: number; fingerprint?: string }) => ({
      total: (state.total += amount),
      fingerprint,
    }),
  })

export class TroubledCluster {
  readonly clock = new TestClock()
  readonly network = new TestNetwork(this.clock)
  readonly nodes: AnyRaftNode[] = []
  readonly machines: { readonly state: any }[] = []
  readonly #volume = new Volume()
  readonly #trouble: Trouble | null

  private constructor(trouble: Trouble | null) {
    this.#trouble = trouble
  }

  /** Resolves once the nodes are ready. For a rolling upgrade, `c` supports only version 1, which has no command. */
  static async start(trouble: Trouble | null, create: () => object = createTotal): Promise<TroubledCluster> {
    const cluster = new TroubledCluster(trouble)
    onTestFinished(async () => void (await Promise.all(cluster.nodes.map((node) => node.stop({ transferMs: 0 })))))
    for (const id of IDS) await cluster.#add(id, create())
    for (const from of IDS) {
      for (const to of IDS.filter((id) => id !== from)) {
        cluster.network.local(to).accept(cluster.network.local(from).hello)
        cluster.network.local(to).peerStatus(from, 'up')
      }
    }
    await cluster.clock.run(3_000)
    return cluster
  }

  get leader(): AnyRaftNode {
    return this.nodes.find((node) => node.isLeader)!
  }

  /** Starts the condition, and returns a follower that runs the new release. */
  async begin(): Promise<AnyRaftNode> {
    const node = this.nodes.find((each) => !each.isLeader)!
    if (this.#trouble === 'an outage' || this.#trouble === 'an overload') this.network.isolate(...IDS)
    if (this.#trouble === 'a full disk') this.#volume.freeBytes = RESERVE / 2
    await this.clock.run(3_000)
    if (this.#trouble === 'an overload') {
      // Without a leader, this command keeps all of the node's capacity.
      node.reconfigure({ limits: { commandBytes: 1_024, uncommittedBytes: 1_024 } })
      const fill = { padding: new Uint8Array(1_005) }
      node.propose(fill, { timeoutMs: Number.POSITIVE_INFINITY }).catch(() => undefined)
    }
    return node
  }

  end(): void {
    this.network.heal()
    this.#volume.freeBytes = new Volume().freeBytes
    this.nodes[2]!.reconfigure({ maxVersion: 2 })
  }

  /** Runs the cluster until the promise settles, and returns its value or error. */
  outcome(promise: Promise<unknown>): Promise<any> {
    return this.clock.settled(promise, { stepMs: 10, withinMs: 120_000 }).catch((error: unknown) => error)
  }

  async #add(id: string, machine: object): Promise<void> {
    const { codec: _, ...options } = memberOptions(id, IDS, this.clock)
    const gate = sinceVersion({ any: 2 })
    const beforePropose = (command: unknown, context: never): unknown => {
      gate({ type: 'any' }, context)
      return command
    }
    const logStore = new TestLogStore()
    const snapshotStore = new MemorySnapshotStore()
    const isUpgrade = this.#trouble === 'a rolling upgrade'
    this.#volume.holdLog({ logStore, snapshotStore })
    const node = new RaftNode({
      ...options,
      logStore,
      snapshotStore,
      transport: this.network.transport(id),
      logger: QUIET,
      electionTimeoutMs: 1_000,
      heartbeatIntervalMs: 250,
      stateMachine: Object.assign(
        machine,
        { version: 2, addsData: () => true },
        isUpgrade && { beforePropose },
      ) as never,
      maxVersion: isUpgrade && id === 'c' ? 1 : undefined,
    })
    this.nodes.push(node)
    this.machines.push(machine as never)
    await node.start()
  }
}
