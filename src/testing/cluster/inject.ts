// Injects the faults defined in `fault-plan.ts` into a simulated cluster. Injection is deterministic, except that a
// `stranger` fault (a connection from a foreign node) picks that node's identity at random.
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { StateMachine } from '../../interfaces/state-machine.js'
import type { ClusterView } from './cluster-view.js'
import type { Coverage } from '../checkers/coverage.js'
import type { ChangeFault, FaultKind } from './fault-plan.js'
import type { Invariants } from '../checkers/invariants.js'
import type { MembershipChanges } from './membership-changes.js'
import type { DiskRollbacks } from './disk-rollbacks.js'
import type { SimulationRandom } from '../base/prng.js'
import { canMakeProgress } from './quorum-view.js'
import type { SimulatedProcess } from './simulated-process.js'
import { connectAsForeignNode } from './foreign-node.js'
import { HEALTHY_LINKS } from '../world/link-faults.js'
import type { VirtualNetwork } from '../world/virtual-network.js'

/** The parts of the cluster that the injector needs. */
interface FaultTarget<Command, Result, SM extends StateMachine<Command, Result>> extends ClusterView {
  readonly network: VirtualNetwork
  readonly coverage: Coverage
  readonly invariants: Invariants
  readonly changes: MembershipChanges
  readonly oldDisks: DiskRollbacks
  readonly nowMs: number
  readonly clockRates: { readonly slowest: number; readonly fastest: number }
  readonly leader: SimulatedProcess<Command, Result, SM> | null
  readonly processes: readonly SimulatedProcess<Command, Result, SM>[]
  /** Nodes whose disks still hold everything they acknowledged. */
  readonly soundIds: readonly NodeId[]
  process(id: NodeId | 'leader'): SimulatedProcess<Command, Result, SM> | null
  /** Starts a new node that is not in the bootstrap list. Does nothing if a node with this id already exists. */
  join(id: NodeId): void
  upgrade(maxVersion: number): void
}

export class Injector<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly #cluster: FaultTarget<Command, Result, SM>
  readonly #strangers: SimulationRandom

  /** @param strangers - chooses the identity that a `stranger` fault presents */
  constructor(cluster: FaultTarget<Command, Result, SM>, strangers: SimulationRandom) {
    this.#cluster = cluster
    this.#strangers = strangers
  }

  inject(fault: FaultKind): void {
    const { network } = this.#cluster
    switch (fault.type) {
      case 'partition':
        return network.partition(fault.groups)
      case 'cut':
        return network.cut(fault.from, fault.to)
      case 'heal':
        return network.heal()
      case 'reset':
        return network.reset(...fault.nodes)
      case 'clog':
        return network.clog(fault.from, fault.to, fault.forMs)
      case 'slowLine':
        return network.lines.slowDown(fault.node, fault)
      case 'address':
        return network.setAddressFault(fault.node, fault.is, fault.forMs)
      case 'link':
        return network.setLinks({ ...HEALTHY_LINKS, ...fault, keepsOrder: false })
      case 'upgrade':
        return this.#cluster.upgrade(fault.maxVersion ?? Number.POSITIVE_INFINITY)
      case 'add':
      case 'promote':
      case 'demote':
      case 'remove':
      case 'members':
        return this.#change(fault)
      default:
        return this.#injectInto(fault)
    }
  }

  #injectInto(
    fault: Exclude<Extract<FaultKind, { node: NodeId }>, ChangeFault | { type: 'address' | 'slowLine' }>,
  ): void {
    const process = this.#cluster.process(fault.node)
    if (process === null) return
    switch (fault.type) {
      case 'crash':
        return fault.afterEffects === undefined ? process.crash() : process.crashAfter(fault.afterEffects)
      case 'restart':
        // A node that failed on its own still has a process, which must be killed before the restart.
        if (process.state === 'failed') process.crash()
        process.disk.free()
        return process.start()
      case 'stop':
        return process.stop()
      case 'transfer':
        return this.#requestTransfer(process, fault.to)
      case 'snapshot':
        return this.#takeSnapshot(process)
      case 'resume':
        return process.resume()
      case 'pause':
      case 'suspend':
        return process.pause(fault.forMs, fault.type)
      case 'failWrite':
        return process.failWrite()
      case 'hangDisk':
        return process.hangDisk()
      case 'clockRate':
        return this.#setClockRate(process, fault.ratio)
      case 'wallClock':
        return this.#setWallClock(process, fault.aheadMs)
      case 'fullDisk':
        return process.fillDisk()
      case 'rotDisk':
        return this.#injectDiskFault(process, () => process.rotDisk())
      case 'wipe':
        return this.#injectDiskFault(process, () => this.#wipe(process))
      case 'copyDisk':
        return process.disk.takeCopy()
      case 'putBack':
        process.crash()
        return this.#cluster.oldDisks.putBack(process, process.clocks.earliestWallMs(this.#cluster.nowMs))
      case 'stranger':
        return this.#connectForeignNode(process.id)
      case 'narrowPort':
        return void this.#cluster.network.narrowPorts.set(process.id, fault.maxBytes)
      case 'slowDisk':
        process.disk.speed = { ...process.disk.speed, writeMs: fault.writeMs }
    }
  }

  /**
   * Wipes the node's disk, unless all other nodes in the bootstrap list have already been wiped. If all of them had
   * empty disks, they would bootstrap a new cluster.
   */
  #wipe(process: SimulatedProcess<Command, Result, SM>): void {
    const isLeft = this.#cluster.processes.some(
      ({ id, disk }) => id !== process.id && this.#cluster.isListed(id) && !disk.wasWiped,
    )
    if (isLeft || !this.#cluster.isListed(process.id)) process.wipe()
  }

  /** Injects a disk fault, unless the other nodes with intact disks could not form a quorum without this one. */
  #injectDiskFault({ id }: SimulatedProcess<Command, Result, SM>, applyFault: () => void): void {
    const soundAfter = this.#cluster.soundIds.filter((other) => other !== id)
    if (canMakeProgress(this.#cluster, soundAfter)) applyFault()
  }

  #change(fault: ChangeFault): void {
    const asked = fault.via === undefined ? this.#cluster.leader : this.#cluster.process(fault.via)
    const process = asked ?? this.#cluster.processes.find(({ isUp, isPaused }) => isUp && !isPaused)
    if (process === undefined) return
    if (fault.type === 'members') for (const id of [...fault.voters, ...(fault.learners ?? [])]) this.#cluster.join(id)
    if (fault.type === 'add') this.#cluster.join(fault.node)
    if (fault.type === 'members' || fault.node !== 'leader') return this.#cluster.changes.request(process, fault)
    const { leader } = this.#cluster
    if (leader !== null) this.#cluster.changes.request(process, { ...fault, node: leader.id })
  }

  #setClockRate(process: SimulatedProcess<Command, Result, SM>, ratio: number): void {
    const { slowest, fastest } = this.#cluster.clockRates
    if (!(ratio >= slowest && ratio <= fastest)) {
      const range = `from ${slowest} to ${fastest}: the guarantees do not hold outside this range (maxClockDriftRatio)`
      throw new RaftError('RAFT_INVALID_OPTION', `the clockRate of ${process.id} is ${ratio}: use a ratio ${range}`)
    }
    process.clocks.setRate(ratio)
  }

  /**
   * Offsets the node's wall clock, unless the node is down after a disk rollback. Its next boot count is derived from
   * the wall clock, and the library doesn't tolerate a rollback combined with a clock jump.
   */
  #setWallClock({ disk, clocks, isUp }: SimulatedProcess<Command, Result, SM>, aheadMs: number): void {
    if (isUp || disk.past.forgotten === null) clocks.setWall(aheadMs)
  }

  #requestTransfer(process: SimulatedProcess<Command, Result, SM>, to: NodeId | undefined): void {
    if (process.current === null || !process.isUp || process.isPaused) return
    const count = (end: string): void => this.#cluster.coverage.count(`transfer.${end}`)
    process.current.node.transferLeadership(to).then(
      () => count('resolved'),
      (error: RaftError) => count(error.code),
    )
  }

  #takeSnapshot(process: SimulatedProcess<Command, Result, SM>): void {
    if (process.current === null || !process.isUp || process.isPaused) return
    const count = (end: string): void => this.#cluster.coverage.count(`snapshot.${end}`)
    process.current.node.takeSnapshot().then(
      () => count('taken'),
      (error: RaftError) => count(error.code),
    )
  }

  #connectForeignNode(node: NodeId): void {
    const { processes, network, coverage, invariants } = this.#cluster
    const others = processes.map(({ id }) => id).filter((id) => id !== node)
    const target = network.listenerAt(node)
    const peer = network.listenerAt(others.length === 0 ? node : this.#strangers.pick(others))
    if (target === null || peer === null) return
    connectAsForeignNode({ target, peer }, { coverage, invariants, random: this.#strangers })
  }
}
