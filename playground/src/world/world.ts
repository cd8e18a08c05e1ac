// Simulates a cluster in virtual time. Events run one at a time and all randomness comes from the seed, so the same
// scene and actions produce the same run. Writes a trace in the simulator's format, which `npm run replay` can read.
import { bootstrapConfiguration, type CoreEvent, type Message, type NodeId, type Output } from 'helios-raft/core'
import type { Internals } from '../../../dist/node/runtime/internals.js'
import { SimulationRandom } from '../../../dist/testing/base/prng.js'
import { traceHeader } from '../../../dist/testing/trace/format.js'
import { TraceWriter } from '../../../dist/testing/trace/trace-writer.js'
import { SIMULATION_EPOCH_MS } from '../../../dist/testing/world/virtual-clock.js'
import type { ClusterAction } from './cluster-action.js'
import { type Disk, EMPTY_DISK } from './disk.js'
import { Machine, type Environment } from './machine.js'
import { type Flight, Network } from './network.js'

const TIMINGS = { electionTimeoutMs: 150, heartbeatIntervalMs: 50 } as const
const decoder = new TextDecoder()

/** A scripted event of a scene. It happens once, as soon as `when` is true. */
export interface Cue {
  readonly when: (world: World) => boolean
  readonly deeds: (world: World) => readonly ClusterAction[]
  /** A sentence that explains what is happening. */
  readonly says?: string
}

export interface Setup {
  readonly nodes: readonly NodeId[]
  readonly seed: number
  readonly disks?: Readonly<Record<NodeId, Disk>> | undefined
  /** The maximum number of entries in a message. @defaultValue 4 */
  readonly appendEntries?: number | undefined
  /** Nodes that are initially down. */
  readonly down?: readonly NodeId[] | undefined
  readonly cues?: readonly Cue[] | undefined
  /** A seeded bug that deliberately breaks one of Raft's rules. */
  readonly bug?: { readonly name: string; readonly internals: Internals } | null | undefined
}

/** Receives the output of a run. */
export interface RunObserver {
  /** Called with each trace line as it is written. */
  line(text: string, world: World): void
  /** Called for each sent message, right after its trace line. */
  flight(flight: Flight): void
}

export class World {
  now = 0
  /** Number of events so far, excluding injected actions. */
  steps = 0
  readonly machines: ReadonlyMap<NodeId, Machine>
  readonly network: Network
  readonly #writer: TraceWriter
  readonly #observer: RunObserver
  readonly #cues: Cue[]
  readonly #initiallyDown: readonly NodeId[]
  #calls = 0

  constructor(setup: Setup, observer: RunObserver) {
    const { nodes, seed, disks = {}, appendEntries = 4, down = [], cues = [], bug = null } = setup
    const random = new SimulationRandom(BigInt(seed))
    this.network = new Network(
      () => random.next(),
      (flight) => this.#recordLoss(flight),
    )
    this.#observer = observer
    this.#cues = [...cues]
    this.#initiallyDown = down
    const described = { source: 'playground', seed: String(seed), bug: bug?.name ?? null } as const
    const cluster = { voters: nodes.length, options: TIMINGS }
    const header = traceHeader({ ...described, cluster, epochMs: SIMULATION_EPOCH_MS })
    this.#writer = new TraceWriter((line) => observer.line(line, this), header)
    const bootstrap = bootstrapConfiguration(nodes.map((id) => ({ id, address: id })))
    const around = { bootstrap, internals: bug?.internals ?? {}, world: this.#environment() }
    const limits = { maxClockDriftRatio: 0.1, appendEntries, inflightMessages: 4 }
    this.machines = new Map(
      nodes.map((id, at) => {
        const options = { id, seed: random.fork(String(at)).uint32(), ...TIMINGS, ...limits }
        return [id, new Machine(options, disks[id] ?? EMPTY_DISK, around)]
      }),
    )
    for (const machine of this.machines.values()) this.#recordInitialLog(machine)
    for (const id of nodes) if (!down.includes(id)) this.#start(this.machine(id))
    this.#playCues()
  }

  machine(id: NodeId): Machine {
    const machine = this.machines.get(id)
    if (machine === undefined) throw new RangeError(`there is no node '${id}'`)
    return machine
  }

  /** The leader of the latest term. */
  get leader(): Machine | null {
    const leaders = [...this.machines.values()].filter(({ core }) => core?.state.role === 'leader')
    const termOf = (machine: Machine): number => machine.core?.state.currentTerm ?? 0
    return leaders.sort((one, other) => termOf(other) - termOf(one))[0] ?? null
  }

  /** Time of the next event, in ms; Infinity if there is none. */
  get nextAt(): number {
    const packetAt = this.network.packets[0]?.flight.endsAt ?? Number.POSITIVE_INFINITY
    return Math.min(packetAt, ...[...this.machines.values()].map(({ nextAt }) => nextAt))
  }

  /** Runs the next event. */
  step(): void {
    const at = this.nextAt
    if (at === Number.POSITIVE_INFINITY) return
    this.now = Math.max(this.now, at)
    this.steps += 1
    const [packet] = this.network.packets
    if (packet !== undefined && packet.flight.endsAt <= at) {
      this.network.packets.shift()
      const { from, to } = packet.flight
      const receiver = this.machine(to)
      if (receiver.core === null) {
        packet.flight.isLost = true
        this.#recordLoss(packet.flight)
      } else {
        receiver.receive(from, packet.message)
      }
    } else {
      ;[...this.machines.values()].find(({ nextAt }) => nextAt <= at)?.wake()
    }
    this.#playCues()
  }

  /** Runs until `steps` events have happened, and any others that are due before `atMs`, then advances to `atMs`. */
  runTo(steps: number, atMs: number): void {
    while (this.steps < steps || this.nextAt < atMs) this.step()
    this.now = Math.max(this.now, atMs)
  }

  do(action: ClusterAction): void {
    switch (action.type) {
      case 'kill':
        if (action.takesMessages === true) this.network.lose(this.now, ({ from }) => from === action.node)
        return this.#kill(this.machine(action.node))
      case 'restart':
        return this.#start(this.machine(action.node))
      case 'timeout':
        return this.#timeOut(this.machine(action.node))
      case 'snapshot':
        return this.#takeSnapshot(this.machine(action.node))
      case 'propose':
        return this.#propose(action.node === 'leader' ? this.leader : this.machine(action.node), action.command)
      default:
        return this.#injectLinkFault(action)
    }
  }

  #playCues(): void {
    for (let [cue] = this.#cues; cue?.when(this) === true; [cue] = this.#cues) {
      this.#cues.shift()
      if (cue.says !== undefined) this.#writer.record(this.now, 'world', 'note', { text: cue.says })
      for (const action of cue.deeds(this)) this.do(action)
    }
  }

  /** Records the commands that are on a disk from the beginning, because `init` has only their terms. */
  #recordInitialLog({ id, disk }: Machine): void {
    for (const { index, term, data } of disk.log) {
      this.#writer.record(this.now, id, 'initialEntry', { index, term, command: decoder.decode(data) })
    }
  }

  /** Records the loss of a forwarded command. Raft sends its other messages again, but not this one. */
  #recordLoss({ from, to, message }: Flight): void {
    if (message.type !== 'proposeRequest') return
    for (const data of message.commands) {
      this.#writer.record(this.now, 'world', 'forwardLost', { from, to, command: decoder.decode(data) })
    }
  }

  #start(machine: Machine): void {
    if (machine.core !== null) return
    // A node that is down at the beginning has run before the scene.
    const incarnation = machine.boot + (this.#initiallyDown.includes(machine.id) ? 2 : 1)
    this.#writer.record(this.now, machine.id, 'start', { incarnation })
    machine.start()
  }

  #timeOut(machine: Machine): void {
    if (machine.isSavingCandidacy) return this.#writer.record(this.now, machine.id, 'timeoutSkipped', {})
    this.#writer.record(this.now, machine.id, 'impatience', {})
    machine.timeOut()
  }

  #takeSnapshot(machine: Machine): void {
    if (!machine.takeSnapshot()) this.#writer.record(this.now, machine.id, 'snapshotSkipped', {})
  }

  #kill(machine: Machine): void {
    if (machine.core === null) return
    machine.crash()
    this.#writer.record(this.now, machine.id, 'crash', {})
  }

  #propose(machine: Machine | null, command: string): void {
    if (machine === null) return this.#writer.record(this.now, 'world', 'unheard', { command })
    if (machine.core === null) return this.#writer.record(this.now, 'world', 'unheard', { command, to: machine.id })
    this.#calls += 1
    machine.propose(this.#calls, command)
  }

  #injectLinkFault(action: Extract<ClusterAction, { type: 'partition' | 'cut' | 'heal' | 'slow' | 'slowLink' }>): void {
    const { network, now } = this
    const ids = [...this.machines.keys()]
    this.#writer.record(now, 'world', 'fault', { fault: JSON.stringify(action) })
    if (action.type === 'heal') return network.heal()
    if (action.type === 'cut') return network.cut(now, action.from, action.to)
    if (action.type === 'slowLink') {
      const [one, other] = action.nodes
      network.slow(one, other, action.latencyMs)
      return network.slow(other, one, action.latencyMs)
    }
    if (action.type === 'partition' && action.replacesCuts === true) network.clearCuts()
    for (const from of ids) {
      for (const to of ids) {
        if (action.type === 'slow') {
          if (from === action.node || to === action.node) network.slow(from, to, action.latencyMs)
        } else if (!action.groups.some((group) => group.includes(from) && group.includes(to))) {
          if (from !== to) network.cut(now, from, to)
        }
      }
    }
  }

  #environment(): Environment {
    const world = this
    return {
      get now(): number {
        return world.now
      },
      send: (from: NodeId, to: NodeId, message: Message) => {
        const flight = world.network.send(world.now, from, to, message)
        world.#writer.send(world.now, from, to, message)
        world.#observer.flight(flight)
        if (flight.isLost) world.#recordLoss(flight)
      },
      started: (machine: Machine, start) => {
        if (machine.core !== null) world.#writer.init(world.now, machine.id, start, machine.core.state)
      },
      stepped: (machine: Machine, event: CoreEvent, output: Output) => {
        if (machine.core !== null) world.#writer.step(world.now, machine.id, event, output, machine.core.state)
      },
      failed: (machine: Machine, event: CoreEvent, output: Output) => {
        world.#writer.failed(world.now, machine.id, event, output)
        world.#writer.record(world.now, machine.id, 'crash', {})
      },
      saved: ({ id, disk }: Machine) => {
        const { currentTerm: term, votedFor } = disk.hardState
        const lastIndex = disk.baseIndex + disk.log.length
        world.#writer.record(world.now, id, 'durable', { term, votedFor, lastIndex, entryCount: disk.log.length })
      },
    }
  }
}
