// Three real nodes over TCP under continuous writes, for testing how other changes affect those writes.
import { json } from 'node:stream/consumers'
import { memoryStorage, RaftNode, type StateMachine, type TransportLocal } from 'helios-raft'
import { type TcpCredentials, TcpTransport } from 'helios-raft/tcp'

export const IDS = ['a', 'b', 'c'] as const
export type Id = (typeof IDS)[number]

class Values implements StateMachine<number, number> {
  values: number[] = []
  readonly apply = (value: number): number => this.values.push(value)
  async *snapshot(): AsyncIterable<Uint8Array> {
    yield new TextEncoder().encode(JSON.stringify(this.values))
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.values = (await json(chunks)) as number[]
  }
}

/** Records the connections that the node loses. */
class WatchedTransport extends TcpTransport {
  readonly lost: string[] = []

  override start(local: TransportLocal): Promise<void> {
    const peerStatus: TransportLocal['peerStatus'] = (id, status) => {
      if (status !== 'up') this.lost.push(`${id} ${status}`)
      local.peerStatus(id, status)
    }
    return super.start(Object.create(local, { peerStatus: { value: peerStatus } }) as TransportLocal)
  }
}

interface Member {
  readonly id: Id
  readonly node: RaftNode<number, number>
  readonly machine: Values
  readonly transport: WatchedTransport
  readonly warnings: string[]
}

export class ClusterUnderWrites {
  readonly members: readonly Member[]
  readonly #acknowledged: number[] = []
  readonly #refused: unknown[] = []
  #writers: Promise<unknown> = Promise.resolve()
  #isEnding = false

  private constructor(members: readonly Member[]) {
    this.members = members
  }

  /** Resolves when the cluster has a leader and writes are succeeding. */
  static async start(credentialsOf: (id: Id) => TcpCredentials): Promise<ClusterUnderWrites> {
    const parts = IDS.map((id) => {
      const warnings: string[] = []
      const onWarning = (warning: string): void => void warnings.push(warning)
      return {
        id,
        warnings,
        transport: new WatchedTransport({ listen: '127.0.0.1:0', onWarning, ...credentialsOf(id) }),
      }
    })
    const bootstrap = await Promise.all(
      parts.map(async ({ id, transport }) => ({ id, address: await transport.listen() })),
    )
    const members = parts.map(({ id, transport, warnings }): Member => {
      const machine = new Values()
      // A machine that is busy with other tests must not look like a lost leader.
      const timings = { electionTimeoutMs: 3000, heartbeatIntervalMs: 100 }
      const options = {
        id,
        clusterId: 'c',
        bootstrap,
        transport,
        stateMachine: machine,
        ...timings,
        ...memoryStorage(),
      }
      return { id, transport, warnings, machine, node: new RaftNode<number, number>(options) }
    })
    const cluster = new ClusterUnderWrites(members)
    await Promise.all(members.map(({ node }) => node.start()))
    await Promise.all(members.map(({ node }) => node.ready()))
    cluster.#writers = Promise.all(members.map(({ node }, at) => cluster.#write(node, at)))
    await cluster.writes(10)
    return cluster
  }

  get term(): number {
    return Math.max(...this.members.map(({ node }) => node.status().currentTerm))
  }

  /** Resolves when that many more writes have succeeded on every node. */
  async writes(count: number): Promise<void> {
    const goal = this.#acknowledged.length + count * this.members.length
    await Promise.all(this.members.map(({ node }) => node.waitFor(() => this.#acknowledged.length >= goal)))
  }

  /** Stops writing. Returns the acknowledged and failed writes, and the contents of each state machine. */
  async end(): Promise<{ acknowledged: number[]; failed: unknown[]; held: number[][] }> {
    this.#isEnding = true
    await this.#writers
    const lastIndex = Math.max(...this.members.map(({ node }) => node.status().lastApplied))
    await Promise.all(this.members.map(({ node }) => node.waitFor(({ lastApplied }) => lastApplied >= lastIndex)))
    const held = this.members.map(({ machine }) => machine.values.toSorted((one, other) => one - other))
    return { acknowledged: this.#acknowledged.toSorted((one, other) => one - other), failed: this.#refused, held }
  }

  async stop(): Promise<void> {
    this.#isEnding = true
    await Promise.all(this.members.map(({ node }) => node.stop({ transferMs: 0 })))
  }

  /** Writes distinct values until the run ends. */
  async #write(node: RaftNode<number, number>, from: number): Promise<void> {
    for (let value = from; !this.#isEnding; value += this.members.length) {
      await node.propose(value).then(
        () => this.#acknowledged.push(value),
        (error: unknown) => this.#refused.push(error),
      )
    }
  }
}
