// Three voters that can restart on the same stores. They compact their logs early and send snapshots one byte per
// chunk, so that a test can delay, drop or modify any chunk.
import {
  decodeMessage,
  encodeMessage,
  type Logger,
  MemoryLogStore,
  MemorySnapshotStore,
  type Message,
  RaftNode,
  type SnapshotMeta,
} from 'helios-raft'
import type { InstallSnapshot } from 'helios-raft/core'
import { TestClock, memberOptions, type Sent, TestNetwork } from '../../support/test-cluster.js'
import { ByteList, type LogLine } from './single-node-server.js'

const IDS = ['a', 'b', 'c'] as const

interface Member {
  readonly node: RaftNode<Uint8Array, number>
  readonly machine: ByteList
  readonly lines: LogLine[]
  readonly installed: SnapshotMeta[]
}

export class SnapshotTransferCluster {
  readonly clock = new TestClock()
  readonly network: TestNetwork = new TestNetwork(this.clock)
  readonly logStores = new Map<string, MemoryLogStore>()
  readonly snapshotStores = new Map<string, MemorySnapshotStore>()
  readonly members = new Map<string, Member>()
  readonly #everyEntries: number

  constructor({ everyEntries = 10 }: { readonly everyEntries?: number } = {}) {
    this.#everyEntries = everyEntries
    for (const id of IDS) {
      this.logStores.set(id, new MemoryLogStore())
      this.snapshotStores.set(id, new MemorySnapshotStore())
    }
  }

  member(id: string): Member {
    return this.members.get(id)!
  }

  get leader(): Member & { readonly id: string } {
    const [id, member] = [...this.members].find(([, { node }]) => node.isLeader)!
    return { id, ...member }
  }

  /** Id of the first running follower. */
  get followerId(): string {
    return [...this.members].find(([, { node }]) => !node.isLeader && node.status().role === 'follower')![0]
  }

  async start(): Promise<this> {
    for (const id of IDS) await this.startNode(id)
    await this.until(() => [...this.members.values()].every(({ node }) => node.status().ready))
    return this
  }

  /** Starts a new node on the stores of `id`. */
  async startNode(id: string): Promise<Member> {
    const machine = new ByteList()
    const lines: LogLine[] = []
    const logAt = (level: string) => (fields: object, message: string) =>
      void lines.push({ level, message, fields: { ...fields } })
    const logger: Logger = { debug: logAt('debug'), info: logAt('info'), warn: logAt('warn'), error: logAt('error') }
    const node = new RaftNode<Uint8Array, number>({
      ...memberOptions(id, IDS, this.clock),
      logStore: this.logStores.get(id)!,
      snapshotStore: this.snapshotStores.get(id)!,
      transport: this.network.transport(id),
      stateMachine: machine,
      snapshot: { everyEntries: this.#everyEntries, trailingEntries: 2 },
      limits: { snapshotChunkBytes: 1 },
      logger,
    })
    const installed: SnapshotMeta[] = []
    node.on('snapshot', (meta, origin) => void (origin === 'leader' && installed.push(meta)))
    const member = { node, machine, lines, installed }
    this.members.set(id, member)
    await node.start()
    return member
  }

  /** Stops a follower, writes until the entries that it needs are compacted, and returns its id. */
  async compactPastFollower(values = 30): Promise<string> {
    const id = this.followerId
    await this.stop(id)
    for (let value = 1; value <= values; value++) await this.propose(value)
    await this.until(() => this.leader.node.status().firstIndex > 10)
    return id
  }

  stop(id: string): Promise<void> {
    return this.settled(this.member(id).node.stop({ transferMs: 0 }))
  }

  async propose(value: number): Promise<void> {
    await this.settled(this.leader.node.propose(Uint8Array.of(value)))
  }

  /** Waits until every running node has applied the leader's whole log, and checks that their states match. */
  async converge(): Promise<void> {
    const { node, machine } = this.leader
    const running = () => [...this.members.values()].filter((member) => member.node.status().role !== 'stopped')
    await this.until(() => running().every((member) => member.node.status().lastApplied >= node.status().lastIndex))
    for (const member of running()) {
      if (member.machine.values.join() === machine.values.join()) continue
      throw new Error(`${member.node.id} holds ${member.machine.values.join()}, not ${machine.values.join()}`)
    }
  }

  until(condition: () => boolean, withinMs = 10_000): Promise<void> {
    return this.clock.runUntil(condition, { stepMs: 1, withinMs })
  }

  settled<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settled(promise, { stepMs: 1, withinMs: 10_000 })
  }

  /** Returns the chunks sent to `id`, excluding empty probes. */
  chunksTo(id: string): readonly InstallSnapshot[] {
    const messages = this.network.sent.filter(({ to }) => to === id).map(({ message }) => message)
    return messages.filter((message) => message.type === 'installSnapshot').filter(({ chunk }) => chunk.length > 0)
  }

  /** Intercepts messages. `change` returns undefined to deliver a message, null to drop it, or a replacement. */
  intercept(change: (message: Message, sent: Sent) => Message | null | undefined): void {
    this.network.isLost = (sent) => {
      const changed = change(sent.message, sent)
      if (changed === undefined) return false
      if (changed === null) return true
      const copy = decodeMessage(encodeMessage(changed))
      this.clock.schedule(this.clock.now() + 1, () => this.network.inject(sent.from, sent.to, copy))
      return true
    }
  }
}
