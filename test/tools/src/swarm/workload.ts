// The clients of the simulator's own runs. Each makes calls with deadlines, one after the other or several at once, on any node,
// and remembers how far it has seen the log. Every command is unique.
import type { NodeId } from '../../../../dist/core/types.js'
import type { Caller, CallerAction } from '../../../../dist/testing/cluster/caller.js'
import type { ChainMachine, ChainState } from './chain-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { CallRecord } from '../../../../dist/testing/checkers/history.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'

export interface WorkloadSettings {
  readonly clients: number
  /** Pause of a client between two calls, in ms. */
  readonly thinkMs: readonly [min: number, max: number]
  readonly timeoutMs: readonly [min: number, max: number]
  /** Maximum staleness that a local read allows, in ms. */
  readonly longestStalenessMs: number
  /** Fraction of calls that are reads. */
  readonly readRatio: number
  /** Fraction of the reads that go by lease. @defaultValue 0 */
  readonly leaseRatio?: number | undefined
  /** Maximum number of calls that a client begins at once. */
  readonly burst: number
  /** Extra bytes of a command. */
  readonly paddingBytes: readonly [min: number, max: number]
}

/** Maximum number of calls of one run, to limit the history. */
const MAX_CALLS = 20_000

/** Name of the input of a read whose query takes its time. */
export const SLOW_READ = 'state for a while'

type ChainCluster = Cluster<Uint8Array, ChainState, ChainMachine>

export class Workload {
  readonly #cluster: ChainCluster
  readonly #caller: Caller<Uint8Array, ChainState, ChainMachine>
  readonly #settings: WorkloadSettings
  readonly #random: SimulationRandom
  /** The node that each client called last. */
  readonly #nodes = new Map<number, NodeId>()
  #commandCount = 0
  #isEnded = false

  constructor(
    cluster: ChainCluster,
    caller: Caller<Uint8Array, ChainState, ChainMachine>,
    settings: WorkloadSettings,
    random: SimulationRandom,
  ) {
    this.#cluster = cluster
    this.#caller = caller
    this.#settings = settings
    this.#random = random
  }

  begin(): void {
    for (let client = 1; client <= this.#settings.clients; client++) this.#think(client, 0)
  }

  /** No further calls. */
  end(): void {
    this.#isEnded = true
  }

  /** A command that was never proposed before. */
  #nextCommand(): Uint8Array {
    this.#commandCount += 1
    const command = new Uint8Array(4 + this.#random.integer(...this.#settings.paddingBytes))
    new DataView(command.buffer).setUint32(0, this.#commandCount)
    return command
  }

  #think(client: number, seen: number): void {
    this.#cluster.timeline.after(this.#random.between(...this.#settings.thinkMs), () => {
      if (!this.#isEnded && this.#cluster.history.records.length < MAX_CALLS) this.#act(client, seen)
    })
  }

  #act(client: number, seen: number): void {
    const candidates = this.#cluster.processes.filter((process) => process.isUp)
    const process = candidates.length === 0 ? null : this.#choose(client, candidates)
    const calls = process === null ? 0 : this.#random.integer(1, this.#settings.burst)
    let open = calls
    let highest = seen
    for (let call = 0; call < calls && process !== null; call++) {
      const action = this.#action(seen)
      const timeoutMs = this.#random.between(...this.#settings.timeoutMs)
      this.#caller.call({ process, client, action, timeoutMs }, (record) => {
        open -= 1
        highest = Math.max(highest, indexOf(record))
        if (open === 0) this.#think(client, highest)
      })
    }
    // If the process dies or pauses with the calls, the client moves on to another node after its own timeout.
    const [shortest, longest] = this.#settings.timeoutMs
    this.#cluster.timeline.after(this.#random.between(shortest, shortest + longest / 3), () => {
      if (open > 0 || calls === 0) this.#think(client, highest)
      open = -1
    })
  }

  /** Clients mostly stay with their node, so that a node that just woke up has some. */
  #choose(client: number, candidates: ChainCluster['processes']): ChainCluster['processes'][number] {
    const held = candidates.find(({ id }) => id === this.#nodes.get(client))
    const process = held !== undefined && this.#random.chance(0.6) ? held : this.#random.pick(candidates)
    this.#nodes.set(client, process.id)
    return process
  }

  #action(seen: number): CallerAction<Uint8Array, ChainMachine> {
    const random = this.#random
    if (!random.chance(this.#settings.readRatio)) {
      const commandCount = random.chance(0.2) ? random.integer(1, 5) : 1
      const commands = Array.from({ length: commandCount }, () => this.#nextCommand())
      return { type: 'propose', commands, asMany: commandCount > 1, input: 'command' }
    }
    const takesAWhile = random.chance(0.1)
    const query = (machine: ChainMachine): ChainState | Promise<ChainState> => {
      return takesAWhile ? machine.stateForAWhile() : machine.state
    }
    const common = { type: 'read', query, input: takesAWhile ? SLOW_READ : 'state' } as const
    const { leaseRatio = 0 } = this.#settings
    if (leaseRatio > 0 && random.chance(leaseRatio)) return { ...common, consistency: 'lease' }
    if (random.chance(0.55)) return { ...common, consistency: 'linearizable' }
    const local = { ...common, consistency: 'local' } as const
    if (random.chance(0.55)) return { ...local, maxStalenessMs: this.#staleness() }
    return { ...local, minIndex: seen }
  }

  /** Mostly short, because a leader without a quorum leads for only one election timeout. */
  #staleness(): number {
    const longestMs = Math.ceil(this.#settings.longestStalenessMs / this.#random.pick([2, 8, 40]))
    return this.#random.integer(1, longestMs)
  }
}

function indexOf({ outcome, indexes }: CallRecord): number {
  return outcome === 'ok' ? (indexes.at(-1) ?? 0) : 0
}
