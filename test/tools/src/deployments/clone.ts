// Simulates a clone: a second machine that starts from a copy of a running process's disk (H19). The clone runs a
// production node and handshakes with production nodes. No member may accept the clone, or the original's vote could
// count twice. A clone is detected only if some node can reach the original. So a clone that can't reach the original
// itself connects only to members that can: see "A cloned machine" in docs/explanation/failure-model.md.
import { findMember } from '../../../../dist/core/configuration.js'
import type { Message } from '../../../../dist/core/messages.js'
import type { NodeId } from '../../../../dist/core/types.js'
import { isRaftError, textOf } from '../../../../dist/base/errors.js'
import type { Destination, Transport, TransportLocal } from '../../../../dist/interfaces/transport.js'
import { consoleLogger } from '../../../../dist/node/platform/console-logger.js'
import { RaftNode } from '../../../../dist/node/raft-node.js'
import { INTERNALS } from '../../../../dist/node/runtime/internals.js'
import { withArticle } from '../../../../dist/base/values.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { DiskCopy } from '../../../../dist/testing/disk/disk-history.js'
import { VirtualDisk } from '../../../../dist/testing/disk/virtual-disk.js'
import { LayerMachine } from '../cluster-profile/layer-machine.js'
import { ProcessGate } from '../../../../dist/testing/world/process-gate.js'
import { VirtualNetwork, type VirtualTransport } from '../../../../dist/testing/world/virtual-network.js'
import type { Fleet } from './fleet.js'

interface CloneOptions {
  readonly id: NodeId
  readonly content: DiskCopy
  readonly seesOriginal: boolean
  readonly random: SimulationRandom
}

/** The clone also acts as its own node's transport. */
export class Clone implements Transport {
  readonly maxMessageBytes: number = 16 * 1024 * 1024
  readonly address: string = 'copy.simulated:7000'
  readonly #fleet: Fleet
  readonly #options: CloneOptions
  readonly #gate: ProcessGate
  #local: TransportLocal | null = null
  /** Whether the clone can detect its original: its disk has the original's address, and that address is reachable. */
  #canDetectOriginal = false

  constructor(fleet: Fleet, options: CloneOptions) {
    this.#fleet = fleet
    this.#options = options
    this.#gate = new ProcessGate(fleet.cluster.timeline)
  }

  /** Starts the clone's node with the original's options. */
  boot(): void {
    const { cluster, settings, internals } = this.#fleet
    const { timeline } = cluster
    const { id, content, seesOriginal, random } = this.#options
    const disk = new VirtualDisk({ timeline, random })
    disk.putBack(content)
    const options = {
      id,
      transport: this,
      ...settings.shape.options,
      ...this.#fleet.discoveryOf(id),
      logStore: disk.attach(this.#gate),
      snapshotStore: disk.attachSnapshots(this.#gate),
      stateMachine: new LayerMachine(() => {}),
      clock: cluster.process(id)?.clocks.create(timeline, this.#gate, random),
      seed: random.uint32(),
      logger: consoleLogger('silent'),
      [INTERNALS]: { makeId: () => String(random.uint32()), ...internals },
    }
    const node = new RaftNode(options)
    const onStarted = (): void => {
      this.#canDetectOriginal = seesOriginal && findMember(node.status().configuration, id) !== null
      node.rejoin()
    }
    node.start().then(onStarted, (error: unknown) => {
      if (isRaftError(error, 'RAFT_IDENTITY')) cluster.coverage.count('deployments.copy.ended')
      else cluster.invariants.fail('unexpected-end', `the copy of ${id} failed: ${textOf(error)}`)
    })
  }

  kill(): void {
    this.#gate.kill()
  }

  async start(local: TransportLocal): Promise<void> {
    this.#local = local
  }

  async stop(): Promise<void> {
    this.#local = null
  }

  send(to: Destination, { type }: Message): void {
    this.#later(() => {
      if (this.#canDetectOriginal) this.#fail(`sent ${withArticle(type)}, although it could have found its original`)
      else this.#tryHandshake(to.id)
    })
  }

  async answersAt(): Promise<boolean> {
    return false
  }

  async whoIsAt(address: string): Promise<NodeId> {
    await new Promise<void>((resolve) => this.#later(resolve))
    const { id, seesOriginal } = this.#options
    const there = this.#fleet.cluster.ids.find((each) => VirtualNetwork.addressOf(each) === address)
    const original = this.#fleet.cluster.network.listenerAt(id)?.local ?? null
    if (there === id && seesOriginal && original !== null && this.#local !== null) {
      original.accept(this.#local.hello)
      return this.#local.accept(original.hello)
    }
    if (there !== undefined) this.#tryHandshake(there)
    throw new Error('nobody lets it in there')
  }

  #tryHandshake(id: NodeId): void {
    const { network, coverage } = this.#fleet.cluster
    const member = network.listenerAt(id)
    if (this.#local === null || member === null || !this.#knowsOriginal(member)) return
    try {
      member.local?.accept(this.#local.hello)
      this.#fail(`was let in by ${id}, which is connected with its original`)
    } catch {
      coverage.count('deployments.copy.refused')
    }
  }

  #knowsOriginal({ id, reached }: VirtualTransport): boolean {
    const { cluster } = this.#fleet
    // If the original was removed from the cluster, it has no vote to protect, and no address at which a peer could
    // check whether it is running.
    const configuration = cluster.process(id)?.current?.observer.configuration?.configuration ?? null
    if (findMember(configuration, this.#options.id) === null) return false
    return reached.has(this.#options.id) && cluster.network.areConnected(id, this.#options.id)
  }

  #later(act: () => void): void {
    const { cluster, settings } = this.#fleet
    cluster.timeline.after(this.#options.random.between(...settings.links.latencyMs), () => {
      this.#gate.enter('message', act)
    })
  }

  #fail(problem: string): void {
    this.#fleet.cluster.invariants.fail('copy-stays-out', `a copy of ${this.#options.id} ${problem} (H19)`)
  }
}
