// Three simulated nodes under client load, with failpoints: named places in the write path at which a test crashes or
// stalls one node. The simulator's checkers see every event, and compare each call's result with the committed log.
import type { LogStore, Transport } from 'helios-raft'
import { expect } from 'vitest'
import { msgpackCodec } from '../../../src/codec/msgpack.js'
import { SimulationRandom } from '../../../src/testing/base/prng.js'
import { Caller, type CallerAction } from '../../../src/testing/cluster/caller.js'
import { Cluster } from '../../../src/testing/cluster/cluster.js'
import { expectAgreement, settleCalls } from '../../../src/testing/liveness/final-checks.js'
import { Counter } from '../../support/counter.js'

export type Role = 'leader' | 'follower'
export type Failpoint = 'before a log write' | 'after a log write' | 'before it sends or acknowledges entries'

/** Runs when a node reaches a failpoint. A log write waits for the returned promise. */
type Action = () => void | Promise<void>

const SEED = 1n
const CALL_INTERVAL_MS = 100
const TIMEOUT_MS = 5_000
const query = ({ total }: Counter): number => total

export class FailpointCluster {
  readonly cluster: Cluster<number, number, Counter>
  readonly #caller: Caller<number, number, Counter>
  #armed: { readonly id: string; readonly failpoint: Failpoint; readonly action: Action } | null = null
  #commandCount = 0

  constructor() {
    this.cluster = new Cluster({
      shape: { voters: 3, options: { electionTimeoutMs: 300, heartbeatIntervalMs: 100 } },
      stateMachine: () => new Counter(),
      random: new SimulationRandom(SEED),
      wrappers: {
        logStore: (store, { id }) => this.#wrapStore(store, id),
        transport: (transport, { id }) => this.#wrapTransport(transport, id),
      },
    })
    const { timeline, trace, coverage, history, invariants } = this.cluster
    const encode = (command: number): Uint8Array => msgpackCodec.encode(command)
    const slowestRate = this.cluster.clockRates.slowest
    this.#caller = new Caller({ timeline, trace, coverage, history, invariants, encode, slowestRate })
  }

  /** Starts the nodes, and commits some writes that the fault must not lose. */
  async start(): Promise<void> {
    this.cluster.startAll()
    await this.cluster.untilBootstrapped()
    await this.#expectService()
  }

  idOf(role: Role): string {
    const leaderId = this.cluster.leader!.id
    return role === 'leader' ? leaderId : this.cluster.ids.find((id) => id !== leaderId)!
  }

  /** Runs `action` once, the next time that the node reaches the failpoint. */
  arm(id: string, failpoint: Failpoint, action: Action): void {
    this.#armed = { id, failpoint, action }
  }

  /** Sends writes and linearizable reads to every running node for `durationMs`. Returns how many writes succeeded. */
  async runLoad(durationMs: number): Promise<number> {
    const { cluster } = this
    const earlierCount = cluster.history.records.length
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += CALL_INTERVAL_MS) {
      this.#callEveryNode()
      await cluster.run(cluster.nowMs + CALL_INTERVAL_MS)
    }
    expect(cluster.invariants.violation).toBeNull()
    const calls = cluster.history.records.slice(earlierCount)
    return calls.filter(({ isRead, outcome }) => !isRead && outcome === 'ok').length
  }

  /** Asserts that every node serves calls again, that the states are equal, and that no write was lost or duplicated. */
  async expectRecovery(): Promise<void> {
    const { cluster } = this
    expect(this.#armed, 'a failpoint that was never reached').toBeNull()
    await cluster.run(cluster.nowMs + TIMEOUT_MS, () => cluster.processes.every(({ isUp }) => isUp))
    await settleCalls(cluster, 2 * TIMEOUT_MS)
    await expectAgreement(cluster, { withinMs: TIMEOUT_MS, query })
    await this.#expectService()
    cluster.history.checkOutcomes()
    expect(cluster.invariants.violation).toBeNull()
  }

  async #expectService(): Promise<void> {
    const { history, invariants, ids } = this.cluster
    const earlierCount = history.records.length
    this.#callEveryNode()
    await settleCalls(this.cluster, 2 * TIMEOUT_MS)
    expect(invariants.violation).toBeNull()
    expect(history.records.slice(earlierCount).map(({ outcome }) => outcome)).toEqual(ids.flatMap(() => ['ok', 'ok']))
  }

  #callEveryNode(): void {
    for (const [client, process] of this.cluster.processes.entries()) {
      this.#commandCount += 1
      const actions: CallerAction<number, Counter>[] = [
        { type: 'propose', commands: [this.#commandCount], asMany: false, input: null },
        { type: 'read', query, consistency: 'linearizable', input: null },
      ]
      for (const action of actions) this.#caller.call({ process, client, action, timeoutMs: TIMEOUT_MS })
    }
  }

  #wrapStore(store: LogStore, id: string): LogStore {
    const write = store.write.bind(store)
    store.write = async (batch) => {
      await this.#reach(id, 'before a log write')
      await write(batch)
      await this.#reach(id, 'after a log write')
    }
    return store
  }

  #wrapTransport(transport: Transport, id: string): Transport {
    const send = transport.send.bind(transport)
    transport.send = (to, message) => {
      const hasEntries = message.type === 'appendEntries' && message.entries.length > 0
      if (hasEntries || message.type === 'appendEntriesResponse') {
        void this.#reach(id, 'before it sends or acknowledges entries')
      }
      send(to, message)
    }
    return transport
  }

  #reach(id: string, failpoint: Failpoint): void | Promise<void> {
    const armed = this.#armed
    if (armed?.id !== id || armed.failpoint !== failpoint) return
    this.#armed = null
    return armed.action()
  }
}
