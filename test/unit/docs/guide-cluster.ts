// Three nodes in memory and on virtual time, for the guides' samples that work on a `RaftNode`.
import { MemoryNetwork, memoryStorage, RaftNode, type RaftStorage } from 'helios-raft'
import type { AnyStateMachine } from 'helios-raft/testing'
import { onTestFinished, vi } from 'vitest'
import { SILENT } from '../../support/fake-runtime.js'
import { TestClock } from '../../support/test-cluster.js'

export const IDS = ['a', 'b', 'c'] as const

export interface GuideMember<Machine> {
  readonly node: RaftNode<any, any>
  readonly machine: Machine
  readonly storage: RaftStorage
}

export class GuideCluster<Machine extends AnyStateMachine> {
  readonly clock = new TestClock()
  readonly network = new MemoryNetwork()
  readonly #members = new Map<string, GuideMember<Machine>>()
  readonly #create: (id: string) => Machine

  constructor(create: (id: string) => Machine) {
    this.#create = create
    // The samples use the global timers.
    vi.stubGlobal('setTimeout', (fire: () => void, ms: number) => this.clock.schedule(this.clock.now() + ms, fire))
    vi.stubGlobal('clearTimeout', (timer?: { cancel?: () => void }) => timer?.cancel?.())
    onTestFinished(async () => {
      await this.stop(...this.#members.keys())
      vi.unstubAllGlobals()
    })
  }

  /** Starts all nodes, with `a` as the leader. */
  async bootstrap(): Promise<this> {
    for (const id of IDS) await this.start(id)
    await this.settled(Promise.all(IDS.map((id) => this.of(id).node.ready())))
    if (this.leaderId !== 'a') await this.settled(this.of(this.leaderId!).node.transferLeadership('a'))
    await this.clock.run(500)
    return this
  }

  /** Starts a node with a new state machine, by default on its previous stores. */
  async start(id: string, storage: RaftStorage = this.#members.get(id)?.storage ?? memoryStorage()): Promise<void> {
    const machine = this.#create(id)
    const node = new RaftNode<any, any>({
      id,
      bootstrap: IDS.map((each) => ({ id: each, address: each })),
      stateMachine: machine as never,
      transport: this.network.transport(id),
      clock: this.clock,
      seed: id.charCodeAt(0),
      logger: SILENT,
      snapshot: { trailingEntries: 0 },
      ...storage,
    })
    this.#members.set(id, { node, machine, storage })
    await this.settled(node.start())
  }

  async stop(...ids: readonly string[]): Promise<void> {
    await this.settled(Promise.all(ids.map((id) => this.of(id).node.stop({ transferMs: 0 }))))
  }

  of(id: string): GuideMember<Machine> {
    return this.#members.get(id)!
  }

  get leaderId(): string | undefined {
    return IDS.find((id) => this.of(id).node.isLeader)
  }

  cutOff(id: string): void {
    this.network.partition(
      [id],
      IDS.filter((other) => other !== id),
    )
  }

  /** Proposes the command on `a`, and returns its result. */
  async propose(command: unknown): Promise<unknown> {
    return (await this.settled(this.of('a').node.propose(command))).result
  }

  settled<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settled(promise, { stepMs: 10, withinMs: 60_000, flushFirst: true })
  }
}
