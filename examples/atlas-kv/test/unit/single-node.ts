// A fake single-node cluster for server tests. It applies commands immediately, records its calls, and fails on demand.
import type { CallOptions, Configuration, Member, MembershipOptions, MemberSpec, MemberUpdate } from 'helios-raft'
import { RaftError } from 'helios-raft'
import type { Hono } from 'hono'
import { Registry } from 'prom-client'
import type { Access } from '../../src/access/access.js'
import { Administration } from '../../src/admin/administration.js'
import type { HttpAppOptions } from '../../src/http/app-options.js'
import { createHttpApp } from '../../src/http/http-app.js'
import { Writer } from '../../src/node/writer.js'
import { kvCommandCodec } from '../../src/state-machine/command-codec.js'
import type { KvCommand, KvResult } from '../../src/state-machine/command.js'
import { KvStateMachine } from '../../src/state-machine/kv-state-machine.js'
import { OPEN } from './access.js'
import { STATUS } from './resp-commands.js'

export class SingleNode {
  readonly machine = new KvStateMachine()
  /** The calls, in order: the types of a proposal's commands, or `read`. */
  readonly calls: (readonly string[] | 'read')[] = []
  readonly readOptions: unknown[] = []
  isLeader = true
  leader: Member | null = STATUS.leader
  followerWrites: 'forward' | 'reject' | 'moved' = 'forward'
  id = 'node-1'
  /** The leader's wall clock when it appends. */
  wallTime = (): number => 1_000_000
  error: unknown = null
  /**
   * Result of `replicas`: the number of voters that hold a write, including this node. `replicaCalls` records each
   * call's index, count and options.
   */
  held = 2
  readonly replicaCalls: (readonly [number, number, CallOptions])[] = []
  readonly writer = new Writer({ node: this as never, now: () => 0 })
  changes: object = {}
  readonly admin = new Administration({ node: this as never, patienceMs: 10 })
  /** The members reported in `status().configuration`. */
  members: readonly Member[] = STATUS.configuration.members
  /** Recorded admin calls, in order. */
  readonly adminCalls: (readonly unknown[])[] = []
  /** Errors to throw from successive admin calls. */
  readonly adminErrors: unknown[] = []
  /** The cluster's current state machine version. */
  version = 2
  /** Awaited before anything is applied. */
  gate: Promise<void> = Promise.resolve()
  #index = 0

  async proposeMany(commands: readonly KvCommand[]): Promise<{ index: number; term: number; result: KvResult }[]> {
    this.calls.push(commands.map((command) => command.type))
    const encoded = commands.map((command) => kvCommandCodec.encode(command))
    await this.gate
    if (this.error !== null) throw this.error
    const proposed = []
    for (const data of encoded) {
      const context = { index: ++this.#index, term: 1, timestamp: this.wallTime(), version: this.version }
      proposed.push({ ...context, result: await this.machine.apply(kvCommandCodec.decode(data), context) })
    }
    return proposed
  }

  async propose(command: KvCommand): Promise<{ index: number; term: number; result: KvResult }> {
    const [proposed] = await this.proposeMany([command])
    if (proposed === undefined) throw new Error('nothing was proposed')
    return proposed
  }

  async read<T>(query: () => T, options?: unknown): Promise<{ value: Awaited<T>; index: number }> {
    this.calls.push('read')
    this.readOptions.push(options)
    await this.gate
    if (this.error !== null) throw this.error
    return { value: await query(), index: this.#index }
  }

  async replicas(index: number, count: number, options: CallOptions): Promise<number> {
    this.replicaCalls.push([index, count, options])
    await this.gate
    if (options.signal?.aborted === true) throw new RaftError('RAFT_ABORTED', 'x')
    if (this.error !== null) throw this.error
    return this.held
  }

  async ready(): Promise<void> {}

  addMember(spec: MemberSpec): Promise<Configuration> {
    const member: Member = { ...spec, suffrage: spec.suffrage ?? 'voter' }
    return this.#adminCall(['add', spec], [...this.members.filter(({ id }) => id !== spec.id), member])
  }

  promote(id: string): Promise<Configuration> {
    return this.#adminCall(['promote', id], this.#with(id, 'voter'))
  }

  demote(id: string): Promise<Configuration> {
    return this.#adminCall(['demote', id], this.#with(id, 'learner'))
  }

  updateMember(id: string, changes: MemberUpdate): Promise<Configuration> {
    const { address } = changes
    const members = this.members.map((member) =>
      member.id === id && address !== undefined ? { ...member, address } : member,
    )
    return this.#adminCall(['update', id, changes], members)
  }

  removeMember(id: string, { force = false }: MembershipOptions = {}): Promise<Configuration> {
    return this.#adminCall(
      force ? ['remove', id, 'force'] : ['remove', id],
      this.members.filter((member) => member.id !== id),
    )
  }

  async transferLeadership(to?: string): Promise<void> {
    await this.#adminCall(['transfer', to], this.members)
  }

  async takeSnapshot(): Promise<{ lastIncludedIndex: number; lastIncludedTerm: number }> {
    await this.#adminCall(['snapshot'], this.members)
    return { lastIncludedIndex: 7, lastIncludedTerm: 3 }
  }

  async #adminCall(call: readonly unknown[], members: readonly Member[]): Promise<Configuration> {
    this.adminCalls.push(call)
    await this.gate
    const refusal = this.adminErrors.shift()
    if (refusal !== undefined) throw refusal
    this.members = members
    return { members, votersOutgoing: [] }
  }

  #with(id: string, suffrage: Member['suffrage']): readonly Member[] {
    return this.members.map((member) => (member.id === id ? { ...member, suffrage } : member))
  }

  status(): never {
    const configuration = { members: this.members, votersOutgoing: [] }
    return { ...STATUS, configuration, ...this.changes } as never
  }
}

/** Returns the options of an HTTP server or app for the node, without an address. */
export function httpOptionsOf(node: SingleNode, access: Access = OPEN) {
  return {
    node: node as never,
    writer: node.writer,
    machine: node.machine,
    admin: node.admin,
    access,
    version: '0.2.0',
    readConsistency: 'linearizable' as const,
    commandBytes: 1024,
    metrics: new Registry(),
    report: () => {},
  }
}

/** Creates the HTTP app for the node. `report` receives unexpected errors. */
export function httpAppOf(
  node: SingleNode,
  report: (error: unknown) => void = () => {},
  access: Access = OPEN,
  more: Partial<HttpAppOptions> = {},
): Hono {
  return createHttpApp({
    ...httpOptionsOf(node, access),
    ...more,
    get followerWrites() {
      return node.followerWrites
    },
    address: { host: '127.0.0.1', port: 8080 },
    report,
  })
}
