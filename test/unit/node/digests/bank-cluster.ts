// A cluster on a test clock whose members keep a balance, each with its own program, and whose messages can be rewritten.
import * as raft from 'helios-raft'
import { onTestFinished } from 'vitest'
import { decodeHello, encodeHello } from '../../../../src/codec/hello.js'
import { TestClock } from '../../../support/test-cluster.js'
import { isNewClusterWarning } from '../../../support/new-cluster-warning.js'

export const IDS = ['a', 'b', 'c']
export const TIMEOUT_MS = 500
export const DIVERGED = { code: 'RAFT_DIVERGED', retryable: false }

export const bank = (rate = 1) =>
  raft.createStateMachine({
    initialState: { cents: 0 },
    apply: (state, cents: number) => (state.cents += cents * rate),
  })

/** A bank that takes `ms` for each command. It throws instead of reaching the balance `throwsAt`. */
export const slowBank = (clock: TestClock, ms: number, { rate = 1, throwsAt = Number.NaN } = {}) =>
  raft.createStateMachine({
    initialState: { cents: 0 },
    async apply(state, cents: number) {
      await new Promise<void>((resolve) => clock.schedule(clock.now() + ms, resolve))
      if (state.cents + cents === throwsAt) throw new Error('a bug')
      return (state.cents += cents * rate)
    },
  })

/** Makes a transport's hello offer no newer protocol version than that of the previous release. */
function offerPreviousProtocol(transport: raft.Transport) {
  const start = transport.start.bind(transport)
  transport.start = (local) => {
    const get = () => encodeHello({ ...decodeHello(local.hello), maxVersion: 11 })
    return start(Object.create(local, { hello: { get }, accept: { value: local.accept.bind(local) } }))
  }
}

export class Cluster {
  readonly clock = new TestClock()
  readonly network = new raft.MemoryNetwork()
  readonly nodes: Record<string, raft.RaftNode<number>> = {}
  readonly states: Record<string, { cents: number }> = {}
  readonly storages: Record<string, raft.RaftStorage> = {}
  readonly lines: string[] = []
  /** Returns the message to deliver, or null to drop it. */
  rewrite = (message: raft.Message, _to: string, _from: string): raft.Message | null => message
  readonly #ids: string[]

  constructor(ids = IDS) {
    this.#ids = ids
    onTestFinished(
      async () => void (await this.settled(Promise.all(Object.keys(this.nodes).map((id) => this.crash(id))))),
    )
  }

  async startAll(optionsOf: (id: string) => object = () => ({})): Promise<this> {
    for (const id of this.#ids) await this.start(id, optionsOf(id))
    for (const id of this.#ids) await this.settled(this.nodes[id]!.ready())
    if (!this.nodes['a']!.isLeader) {
      await this.settled(
        Object.values(this.nodes)
          .find(({ isLeader }) => isLeader)!
          .transferLeadership('a'),
      )
    }
    await this.settled(this.nodes['a']!.propose(1_000))
    await this.compare()
    return this
  }

  async start(id: string, { stateMachine = bank(), isPreviousRelease = false, ...options }: Record<string, any> = {}) {
    const transport = this.network.transport(id)
    if (isPreviousRelease) offerPreviousProtocol(transport)
    const send = transport.send.bind(transport)
    transport.send = (to, message) => {
      const rewritten = this.rewrite(message, to.id, id)
      if (rewritten !== null) send(to, raft.decodeMessage(raft.encodeMessage(rewritten)))
    }
    const record = (_: object, text: string) => {
      if (!isNewClusterWarning(text)) this.lines.push(`${id}: ${text}`)
    }
    const node = new raft.RaftNode<number>({
      id,
      bootstrap: this.#ids.map((each) => ({ id: each, address: each })),
      clock: this.clock,
      seed: 1,
      logger: { ...raft.consoleLogger('silent'), warn: record, error: record },
      stateMachine,
      transport,
      ...(this.storages[id] ??= raft.memoryStorage()),
      ...options,
    })
    this.nodes[id] = node
    this.states[id] = stateMachine.state
    await this.settled(node.start())
    return node
  }

  /** Starts a node that belongs to no cluster yet. */
  startNew(id: string, options = {}) {
    return this.start(id, { bootstrap: undefined, ...options })
  }

  crash(id: string) {
    return this.settled(this.nodes[id]!.stop({ transferMs: 0 }))
  }

  async restart(id: string, options = {}) {
    await this.crash(id)
    return this.start(id, options)
  }

  /** Writes so many entries that no further one causes a comparison. */
  async passEarlyComparisons() {
    await this.settled(this.nodes['a']!.proposeMany(Array.from({ length: 256 }, () => 0)))
    await this.clock.run(TIMEOUT_MS)
  }

  /** Makes all three states differ, and waits until the members know it. */
  async split() {
    this.states['b']!.cents += 1
    this.states['c']!.cents += 2
    await this.compare()
  }

  read(id: string, options?: raft.ReadOptions) {
    return this.nodes[id]!.read(() => this.states[id]!.cents, options).then(({ value }) => value)
  }

  compare() {
    return this.clock.run(21 * TIMEOUT_MS)
  }

  settled<T>(promise: Promise<T>) {
    return this.clock.settled(promise, { stepMs: 10, withinMs: 60_000 })
  }

  markersOf(id: string) {
    return this.storages[id]!.logStore.markers!
  }
}
