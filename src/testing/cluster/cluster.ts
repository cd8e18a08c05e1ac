// A simulated cluster: its processes, the network between them, the judge, and the loop that runs one event at a time. It
// decides nothing by itself: a workload, a nemesis or a fault plan tells it what to do.
import type { Message } from '../../core/messages.js'
import type { MemberSpec, NodeId, Role } from '../../core/types.js'
import type { Codec } from '../../interfaces/codec.js'
import type { ApplyContext, StateMachine } from '../../interfaces/state-machine.js'
import type { Internals } from '../../node/rules/internals.js'
import type { StoredAs } from '../disk/medium.js'
import { bootstrapOf, holdsAll } from './cluster-shape.js'
import { Coverage, messageBucket } from '../checkers/coverage.js'
import type { ClusterShape, FaultKind } from './fault-plan.js'
import { History } from '../checkers/history.js'
import { Invariants } from '../checkers/invariants.js'
import { DEFAULTS } from '../../node/options/options.js'
import { MembershipChanges } from './membership-changes.js'
import { OldDisks } from './old-disks.js'
import type { SimulationRandom } from '../base/prng.js'
import { Injector } from './inject.js'
import { checkLeases } from './lease-judge.js'
import type { MachineHost } from '../world/machine-host.js'
import type { ProcessWrappers } from './process-wrappers.js'
import type { ProcessOptions, ProcessWorld } from './process-options.js'
import { SimulatedProcess } from './simulated-process.js'
import { runTurns, Timeline } from '../world/timeline.js'
import { WORLD } from '../trace/format.js'
import { messageFields, Trace } from '../trace/trace.js'
import type { TraceWriter } from '../trace/trace-writer.js'
import { CALM_DISK, type DiskSpeed, type VirtualDisk } from '../disk/virtual-disk.js'
import { SocketNetwork } from '../world/socket-network.js'
import { hasLostStore, judgeHello } from './wiped-disk.js'
import type { LinkFaults } from '../world/link-faults.js'
import { VirtualNetwork, type VirtualNetworkOptions } from '../world/virtual-network.js'

/** Election timeouts within which a cluster without faults is founded. */
const FOUNDING_TIMEOUTS = 10

/** Delay of a trap, ms. A plan that repeats the harm then does it in the same order. */
const TRAP_DELAY_MS = 0.001

/** A node takes a role, or a snapshot of the leader begins to replace its log and state, or has done so. */
type Moment = Role | 'installing' | 'installed'

interface ClusterSettings<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly shape: ClusterShape
  readonly stateMachine: (host: MachineHost) => SM
  readonly invariant?: ((stateMachine: SM, context: ApplyContext) => void) | undefined
  readonly codec?: Codec<Command> | undefined
  readonly internals?: Internals | undefined
  readonly wrappers?: ProcessWrappers | undefined
  readonly onLife?: ProcessOptions<Command, Result, SM>['onLife']
  readonly placeOf?: ProcessOptions<Command, Result, SM>['placeOf']
  readonly random: SimulationRandom
  /** How far apart the rates of two clocks are at most. By default a tenth each way, as far as Linux lets a time service slew. @defaultValue 0.2 */
  readonly maxClockDriftRatio?: number | undefined
  readonly carry?: VirtualNetworkOptions['carry']
  /** How the disks hold logs. @defaultValue 'entries' */
  readonly storedAs?: StoredAs | undefined
  /** Each life of a node draws an election timeout of its own. @defaultValue false */
  readonly mixesTimings?: boolean | undefined
  /** Nodes speak by the shipped TCP transport, over virtual sockets. @defaultValue false */
  readonly usesTcp?: boolean | undefined
  /** Gets the full trace. */
  readonly traceWriter?: TraceWriter | null | undefined
}

export class Cluster<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly timeline: Timeline = new Timeline()
  readonly trace: Trace
  readonly network: VirtualNetwork
  readonly invariants: Invariants
  readonly history: History
  /** Ms of a clock in one ms of the simulation. */
  readonly clockRates: { readonly slowest: number; readonly fastest: number }
  readonly #traps = new Map<Moment, (id: NodeId) => void>()
  readonly coverage: Coverage = new Coverage()
  /** The changes of the membership that were asked for. */
  readonly changes: MembershipChanges
  readonly oldDisks: OldDisks = new OldDisks(this)
  /** Told of each message that is about to arrive. */
  onArrival: ((from: NodeId, to: NodeId, message: Message) => void) | null = null
  readonly #injector: Injector<Command, Result, SM>
  #processes: readonly SimulatedProcess<Command, Result, SM>[]
  readonly #listed: readonly MemberSpec[]
  readonly #electionTimeoutMs: number
  /** Entries that a range holds at most. */
  readonly appendEntries: number
  readonly #createProcess: (id: NodeId, isListed: boolean) => SimulatedProcess<Command, Result, SM>
  #diskSpeed: DiskSpeed = CALM_DISK

  constructor(settings: ClusterSettings<Command, Result, SM>) {
    const { shape, random } = settings
    this.trace = new Trace(settings.traceWriter)
    const disks = new Map<NodeId, VirtualDisk>()
    this.invariants = new Invariants(this.timeline, disks)
    this.invariants.onViolation = (found) =>
      this.trace.writer?.record(this.timeline.nowMs, WORLD, 'violation', { ...found })
    this.history = new History(this.invariants)
    this.network = this.#createNetwork(random.fork('network'), settings)
    const { timeline, network, invariants, history, trace, coverage } = this
    const world: ProcessWorld = {
      timeline,
      network,
      invariants,
      history,
      trace,
      coverage,
      onRole: (id, role) => this.#onRole(id, role),
      onStep: (id, event, state) => {
        if (event.type === 'snapshotReceived' && state.installing !== null) this.#spring('installing', id)
        if (event.type === 'snapshotInstalled' && event.outcome === 'installed') this.#spring('installed', id)
        const trailingBytes = shape.options?.snapshot?.trailingBytes
        if (event.type === 'snapshotTaken' && trailingBytes !== undefined)
          invariants.snapshots.keeps(id, state, trailingBytes)
      },
    }
    const bootstrap = bootstrapOf(shape)
    this.#listed = bootstrap
    const {
      stateMachine,
      invariant,
      codec,
      onLife,
      internals = {},
      wrappers = {},
      storedAs = 'entries',
      mixesTimings = false,
      maxClockDriftRatio = 0.2,
    } = settings
    this.clockRates = { slowest: 1 - maxClockDriftRatio / 2, fastest: 1 + maxClockDriftRatio / 2 }
    const ofTwoNodes = this.clockRates.fastest / this.clockRates.slowest - 1
    this.#injector = new Injector(this, random.fork('strangers'))
    const { electionTimeoutMs, heartbeatIntervalMs, storageStallMs, limits, snapshot } = shape.options
    const timings = { electionTimeoutMs, heartbeatIntervalMs, storageStallMs, limits, snapshot }
    const machine = { stateMachine, invariant, codec, onLife, internals, wrappers, storedAs }
    const options = { ...machine, ...timings, mixesTimings, placeOf: settings.placeOf, maxClockDriftRatio: ofTwoNodes }
    this.#createProcess = (id, isListed) => {
      const own = { ...options, bootstrap: isListed ? bootstrap : undefined }
      const forked = random.fork(`process ${id}`)
      const process = new SimulatedProcess<Command, Result, SM>(id, world, own, forked, maxClockDriftRatio)
      disks.set(id, process.disk)
      return process
    }
    this.#processes = bootstrap.map(({ id }) => this.#createProcess(id, true))
    this.#electionTimeoutMs = electionTimeoutMs ?? DEFAULTS.electionTimeoutMs
    this.appendEntries = limits?.appendEntries ?? DEFAULTS.limits.appendEntries
    const judges = { timeline, invariants, coverage, slowestRate: this.clockRates.slowest }
    const wasWiped = (id: NodeId): boolean => disks.get(id)?.wasWiped ?? false
    this.changes = new MembershipChanges({ ...judges, electionTimeoutMs: this.#electionTimeoutMs, wasWiped })
  }

  /** Called with each fault. */
  onInject: ((fault: FaultKind) => void) | null = null

  get nowMs(): number {
    return this.timeline.nowMs
  }

  /** In the order of their ids. */
  get processes(): readonly SimulatedProcess<Command, Result, SM>[] {
    return this.#processes
  }

  get ids(): readonly NodeId[] {
    return this.processes.map(({ id }) => id)
  }

  isListed(node: NodeId): boolean {
    return this.#listed.some(({ id }) => id === node)
  }

  /** Whether these nodes include all that are listed. Until the cluster is founded, it needs every one of them. */
  canFound(nodes: readonly NodeId[]): boolean {
    return this.#listed.every(({ id }) => nodes.includes(id))
  }

  /** The process that leads the latest term, if it still runs and still considers itself the leader. */
  get leader(): SimulatedProcess<Command, Result, SM> | null {
    const process = this.processes.find(({ id }) => id === this.invariants.latestLeader)
    return process?.current?.witness.state?.role === 'leader' ? process : null
  }

  process(id: NodeId | 'leader'): SimulatedProcess<Command, Result, SM> | null {
    return id === 'leader' ? this.leader : (this.processes.find((process) => process.id === id) ?? null)
  }

  /** Events so far. */
  get eventCount(): number {
    return this.invariants.eventNumber
  }

  /** Faults so far, including those of single messages. */
  get faultCount(): number {
    return this.coverage.sumOf('fault.')
  }

  /** Runs events until `untilMs`, until `isDone` after an event, until a violation, or until none is left. */
  run(untilMs: number, isDone: () => boolean = () => false): Promise<void> {
    return runTurns(() => {
      if (this.invariants.violation !== null || isDone()) return false
      this.invariants.eventNumber += 1
      return this.timeline.step(untilMs)
    })
  }

  startAll(): void {
    for (const process of this.processes) process.start()
  }

  /** Whether all listed nodes were members at some time. */
  get wasFounded(): boolean {
    return this.invariants.committed.configurations.some((held) => holdsAll(held, this.#listed))
  }

  /**
   * Runs until all listed nodes are members. Without faults that must not take long.
   * @param staggerMs - time within which all processes start
   */
  async untilFounded(staggerMs = 0): Promise<void> {
    const withinMs = staggerMs + FOUNDING_TIMEOUTS * this.#electionTimeoutMs
    const isFounded = (): boolean => {
      const all = [
        this.invariants.configurations.newest,
        ...this.processes.map(({ current }) => current?.witness.configuration),
      ]
      return all.every((held) => holdsAll(held, this.#listed))
    }
    await this.run(this.nowMs + withinMs, isFounded)
    if (!isFounded()) this.invariants.fail('liveness', `no liveness: the cluster is not founded within ${withinMs} ms`)
  }

  /** Carries out a fault now. It does nothing if there is no such leader or running process. */
  inject(fault: FaultKind): void {
    const fields = { fault: JSON.stringify(fault) }
    this.trace.record(this.nowMs, 'world', 'fault', fields)
    this.coverage.count(`fault.${fault.type}`)
    this.onInject?.(fault)
    this.#injector.inject(fault)
  }

  /** Sets the speed of all disks, including those of nodes that join later. */
  setDisks(speed: DiskSpeed): void {
    this.#diskSpeed = speed
    for (const { disk } of this.processes) disk.speed = speed
  }

  setLinks(links: LinkFaults): void {
    this.network.setLinks(links)
  }

  /** Nodes whose disks still hold what they promised. Without a majority of them the cluster can't go on. */
  get soundIds(): readonly NodeId[] {
    const newest = this.invariants.configurations.newest?.configuration
    return this.processes
      .filter(({ id, disk }) => !disk.isRotten && !hasLostStore(newest, id, disk))
      .map(({ id }) => id)
  }

  /** Calls `act` once, right after the next node that comes to that moment. */
  onNext(moment: Moment, act: (id: NodeId) => void): void {
    this.#traps.set(moment, act)
  }

  /** Starts an unlisted node, which waits to be added. Does nothing if the node exists already. */
  join(id: NodeId): void {
    if (this.process(id) !== null) return
    const process = this.#createProcess(id, false)
    process.disk.speed = this.#diskSpeed
    this.#processes = [...this.#processes, process].sort((one, other) => (one.id < other.id ? -1 : 1))
    process.start()
  }

  #onRole(id: NodeId, role: Role): void {
    if (role === 'leader') checkLeases(id, this.processes, this.invariants)
    const isPausedLeader = ({ isPaused, current }: SimulatedProcess<Command, Result, SM>): boolean =>
      isPaused && current?.witness.state?.role === 'leader'
    if (role === 'leader' && this.processes.some(isPausedLeader)) this.coverage.count('point.replacedWhilePaused')
    this.#spring(role, id)
  }

  #spring(moment: Moment, id: NodeId): void {
    const act = this.#traps.get(moment)
    if (act === undefined) return
    this.#traps.delete(moment)
    this.timeline.after(TRAP_DELAY_MS, () => act(id))
  }

  #createNetwork(
    random: SimulationRandom,
    { carry, usesTcp = false }: Pick<ClusterSettings<Command, Result, SM>, 'carry' | 'usesTcp'>,
  ): VirtualNetwork {
    const Network = usesTcp ? SocketNetwork : VirtualNetwork
    return new Network({
      timeline: this.timeline,
      random,
      carry,
      watch: {
        onSend: (from, to, message) => {
          this.coverage.count(`message.${messageBucket(message)}`)
          const process = this.process(from.id)
          if (process?.current?.transport === from) process.current.witness.onSend(to, message)
          this.trace.record(this.nowMs, from.id, 'send', { to, ...messageFields(message) })
          this.trace.writer?.send(this.nowMs, from.id, to, message)
        },
        loses: (from, to, message) => {
          this.onArrival?.(from, to, message)
          return this.oldDisks.loses(from, to, message)
        },
        onReceive: (from, to, message) => {
          this.trace.record(this.nowMs, to.id, 'receive', { from: from.id, type: message.type, term: message.term })
        },
        onPeerStatus: (at, peer, status) => {
          this.trace.record(this.nowMs, at.id, 'peerStatus', { peer, status })
        },
        onHello: (by, other, error) => {
          const problem = judgeHello(this, { by, other, error })
          if (problem !== null) this.invariants.fail('hello', problem)
        },
        onFault: (name) => this.coverage.count(`fault.message.${name}`),
      },
    })
  }
}
