// Three members in virtual time, whose state machine is alone, in `combine`, or in the `states` of `openCluster`. Each may
// run another build of the library, and decodes every message with its own codec.
import * as raft from 'helios-raft'
import * as clusterEntry from 'helios-raft/cluster'
import { onTestFinished } from 'vitest'
import type { AnyStateMachine } from '../../src/interfaces/state-machine-types.js'
import { TestClock } from './test-cluster.js'

export const PLACEMENTS = ['alone', 'combine', 'openCluster'] as const
export const IDS = ['a', 'b', 'c'] as const
export const THIS_BUILD = { ...raft, openCluster: clusterEntry.openCluster }
const ELECTION_TIMEOUT_MS = 500

/** `main` takes the commands, and is the only one that runs alone. */
export type Machines = { readonly main: AnyStateMachine } & Readonly<Record<string, AnyStateMachine>>

interface Member {
  readonly node: raft.RaftNode<unknown>
  readonly propose: (command: unknown) => Promise<unknown>
  readonly stop: () => Promise<void>
}

export class ComparedCluster {
  readonly clock = new TestClock()
  /** The warnings and errors about comparisons. */
  readonly lines: Record<string, unknown>[] = []
  /** Each `diverged` and `fatal` event, and each message that its receiver couldn't decode. */
  readonly alarms: unknown[] = []
  /** The errors among the alarms. */
  readonly errors: unknown[] = []
  /** Changes each message on its way. */
  rewrite: (message: raft.Message, from: string) => raft.Message = (message) => message
  readonly network = new raft.MemoryNetwork()
  readonly #storages = new Map<string, raft.RaftStorage>(IDS.map((id) => [id, raft.memoryStorage()]))
  readonly #members = new Map<string, Member>()
  readonly #builds = new Map<string, typeof THIS_BUILD>()
  readonly #placement: (typeof PLACEMENTS)[number]
  readonly #options: Partial<raft.RaftNodeOptions>

  constructor(placement: (typeof PLACEMENTS)[number], options: Partial<raft.RaftNodeOptions> = {}) {
    this.#placement = placement
    this.#options = options
    onTestFinished(async () => {
      await this.settled(Promise.all([...this.#members.values()].map(({ stop }) => stop())))
    })
  }

  get statuses(): raft.RaftStatus[] {
    return IDS.map((id) => this.node(id).status())
  }

  node(id: string): raft.RaftNode<unknown> {
    return this.#members.get(id)!.node
  }

  /** Starts all members, with `a` as their leader. */
  async start(machinesOf: (id: string) => Machines, build = THIS_BUILD): Promise<this> {
    await this.settled(Promise.all(IDS.map((id) => this.#open(id, machinesOf(id), build))))
    await this.lead('a')
    return this
  }

  async restart(id: string, machines: Machines, build = THIS_BUILD): Promise<void> {
    await this.settled(this.#members.get(id)!.stop())
    await this.settled(this.#open(id, machines, build))
  }

  /** Removes a follower of `a`, and adds it again with empty stores. Not for `openCluster`. */
  async replace(id: string, machines: Machines): Promise<void> {
    await this.settled(this.#members.get(id)!.stop())
    await this.settled(this.node('a').removeMember(id))
    this.#storages.set(id, raft.memoryStorage())
    await this.settled(
      Promise.all([this.#open(id, machines, THIS_BUILD), this.node('a').addMember({ id, address: id })]),
    )
  }

  async lead(id: string): Promise<void> {
    const isSettled = () => this.statuses.every(({ ready, suffrage }) => ready && suffrage === 'voter')
    await this.clock.runUntil(isSettled, { stepMs: 10, withinMs: 60_000 })
    const leader = this.statuses.find(({ role }) => role === 'leader')!.id
    if (leader !== id) await this.settled(this.node(leader).transferLeadership(id))
  }

  propose(command: unknown): Promise<unknown> {
    return this.settled(this.#members.get('a')!.propose(command))
  }

  /** Runs long enough for a comparison, its evaluation, and the verdict to reach the followers. */
  compare(): Promise<void> {
    return this.clock.run(42 * ELECTION_TIMEOUT_MS)
  }

  /** Runs for this many intervals between comparisons. */
  rounds(count: number): Promise<void> {
    return this.clock.run(count * 20 * ELECTION_TIMEOUT_MS)
  }

  settled<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settled(promise, { stepMs: 10, withinMs: 60_000 })
  }

  #onError(error: unknown): void {
    this.alarms.push(error)
    this.errors.push(error)
  }

  async #open(id: string, machines: Machines, build: typeof THIS_BUILD): Promise<void> {
    this.#builds.set(id, build)
    const record = (fields: object, message: string) => {
      if (/different states|not compared/.test(message)) this.lines.push({ ...fields, message })
    }
    const options = {
      clock: this.clock,
      seed: 1,
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      onDivergence: 'stop' as const,
      logger: { ...raft.consoleLogger('silent'), warn: record, error: record },
      ...this.#options,
    }
    const storage = this.#storages.get(id)!
    const transport = this.#transport(id, build)
    if (this.#placement === 'openCluster') {
      const members = Object.fromEntries(IDS.map((each) => [each, each]))
      const given = { id, members, storage, transport, states: machines, votes: true, signals: false, node: options }
      const cluster = await build.openCluster(given)
      const propose = (command: unknown) => cluster.state('main').propose(command)
      this.#members.set(id, { node: cluster.node, propose, stop: () => cluster.close() })
    } else {
      const isAlone = this.#placement === 'alone'
      const stateMachine: AnyStateMachine = isAlone ? machines.main : build.combine(machines)
      const bootstrap = this.#members.has(id) ? undefined : IDS.map((each) => ({ id: each, address: each }))
      const node = new build.RaftNode<unknown>({ ...options, id, bootstrap, stateMachine, transport, ...storage })
      const propose = (command: unknown) => node.propose(isAlone ? command : { part: 'main', command })
      this.#members.set(id, { node, propose, stop: () => node.stop() })
      await node.start()
    }
    this.node(id).on('diverged', (divergence) => void this.alarms.push(divergence))
    this.node(id).on('fatal', (error) => this.#onError(error))
    await this.node(id).ready()
  }

  #transport(id: string, build: typeof THIS_BUILD): raft.Transport {
    const transport = this.network.transport(id)
    const send = transport.send.bind(transport)
    transport.send = (to, message) => {
      try {
        send(to, (this.#builds.get(to.id) ?? build).decodeMessage(build.encodeMessage(this.rewrite(message, id))))
      } catch (error) {
        this.#onError(error)
      }
    }
    return transport
  }
}
