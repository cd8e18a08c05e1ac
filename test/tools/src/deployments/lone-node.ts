// The only member of a second cluster that has the same cluster id as the simulated cluster. The checkers ignore this
// node, because they can follow only one cluster's history. It exchanges only handshakes (hellos and their refusals)
// with other nodes.
import { isRaftError } from '../../../../dist/base/errors.js'
import { createStateMachine } from '../../../../dist/index.js'
import type { TransportLocal } from '../../../../dist/interfaces/transport.js'
import { HelloRefusal } from '../../../../dist/node/identity/refusal-hint.js'
import { consoleLogger } from '../../../../dist/node/platform/console-logger.js'
import { RaftNode } from '../../../../dist/node/raft-node.js'
import { INTERNALS } from '../../../../dist/node/runtime/internals.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { VirtualDisk } from '../../../../dist/testing/disk/virtual-disk.js'
import { ProcessGate } from '../../../../dist/testing/world/process-gate.js'
import { VirtualNetwork } from '../../../../dist/testing/world/virtual-network.js'
import type { Fleet } from './fleet.js'

/** The id of the initial member that creates a cluster. */
export const CREATOR = 'n1'

interface Incarnation {
  readonly node: RaftNode<null, number>
  readonly gate: ProcessGate
}

export class LoneNode {
  /** The interface through which the transport calls the running node; null until the node has started. */
  local: TransportLocal | null = null
  readonly #fleet: Fleet
  readonly #clusterId: string
  readonly #random: SimulationRandom
  readonly #disk: VirtualDisk
  #current: Incarnation

  /** Starts the node on an empty disk. */
  constructor(fleet: Fleet, clusterId: string, random: SimulationRandom) {
    this.#fleet = fleet
    this.#clusterId = clusterId
    this.#random = random
    this.#disk = new VirtualDisk({ timeline: fleet.cluster.timeline, random })
    this.#current = this.#start()
  }

  get hasFailed(): boolean {
    return this.#current.node.status().role === 'failed'
  }

  /**
   * Makes a write, and resolves with the number of writes that the cluster then holds; null if the write isn't
   * acknowledged.
   */
  async write(): Promise<number | null> {
    const { node } = this.#current
    let count: number | null = null
    if (!(await this.#fleet.poll(1, () => node.isLeader))) return null
    node.propose(null).then(
      ({ result }) => (count = result),
      () => {},
    )
    await this.#fleet.poll(1, () => count !== null)
    return count
  }

  restart(): void {
    this.kill()
    this.#current = this.#start()
  }

  kill(): void {
    this.#current.gate.kill()
    this.local = null
  }

  #start(): Incarnation {
    const { cluster, settings, internals } = this.#fleet
    const disk = this.#disk
    const random = this.#random
    const gate = new ProcessGate(cluster.timeline)
    const start = async (local: TransportLocal): Promise<void> => void (this.local = local)
    const options = {
      id: CREATOR,
      bootstrap: [{ id: CREATOR, address: VirtualNetwork.addressOf(CREATOR) }],
      logStore: disk.attach(gate),
      snapshotStore: disk.attachSnapshots(gate),
      ...settings.shape.options,
      clusterId: this.#clusterId,
      transport: { maxMessageBytes: 16 * 1024 * 1024, start, send: () => {}, stop: async () => {} },
      stateMachine: createStateMachine({ initialState: { count: 0 }, apply: (state, _: null) => (state.count += 1) }),
      clock: cluster.process(CREATOR)?.clocks.create(cluster.timeline, gate, random),
      seed: random.uint32(),
      logger: consoleLogger('silent'),
      [INTERNALS]: { makeId: () => String(random.uint32()), nodeRules: internals?.nodeRules },
    }
    const node = new RaftNode<null, number>(options)
    node.start().catch(() => {})
    return { node, gate }
  }
}

/**
 * Delivers a handshake message (hello) as a transport would. If the receiver refuses it with a hint that explains why,
 * returns that hint.
 */
export function greet(receiver: TransportLocal | null, hello: Uint8Array): string | undefined {
  try {
    receiver?.accept(hello)
    return undefined
  } catch (error) {
    if (!isRaftError(error, 'RAFT_IDENTITY')) throw error
    return error instanceof HelloRefusal ? error.hint : undefined
  }
}

/** Makes `from` connect to `to`. If `to` refuses with a hint that explains why, passes the hint back to `from`. */
export function dial({ from, to }: Readonly<Record<'from' | 'to', TransportLocal | null>>): void {
  const hint = from === null ? undefined : greet(to, from.hello)
  if (hint !== undefined) from?.receiveRefusalHint?.(hint)
}
