// The simulator's built-in clients. Each makes calls with deadlines, sequentially or concurrently, on any node, and
// tracks the highest log index it has seen. Every command is unique.
import type { NodeId } from '../../../../dist/core/types.js'
import type { Caller, CallerAction } from '../../../../dist/testing/cluster/caller.js'
import type { ChainMachine, ChainState } from './chain-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { CallRecord } from '../../../../dist/testing/checkers/history.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'

export interface WorkloadSettings {
  readonly clients: number
  /** A client's think time between calls, in ms. */
  readonly thinkMs: readonly [min: number, max: number]
  readonly timeoutMs: readonly [min: number, max: number]
  /** Maximum staleness that a local read allows, in ms. */
  readonly longestStalenessMs: number
  /** Fraction of calls that are reads. */
  readonly readRatio: number
  /** Fraction of reads that are lease reads. @defaultValue 0 */
  readonly leaseRatio?: number | undefined
  /** Maximum number of concurrent calls per client. */
  readonly burst: number
  /** Number of padding bytes per command. */
  readonly paddingBytes: readonly [min: number, max: number]
}

/** Maximum number of calls per run, to limit the size of the history. */
const MAX_CALLS = 20_000

/** The `input` label of a read with a slow query. */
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

  /** Stops issuing calls. */
  end(): void {
    this.#isEnded = true
  }

  /** Returns a command that has not been proposed before. */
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
    // If the process crashes or pauses during the calls, the client times out and tries another node.
    const [shortest, longest] = this.#settings.timeoutMs
    this.#cluster.timeline.after(this.#random.between(shortest, shortest + longest / 3), () => {
      if (open > 0 || calls === 0) this.#think(client, highest)
      open = -1
    })
  }

  /**
   * Picks a node for the client. Clients usually stay on the same node, so that a node that just resumed still receives
   * calls.
   */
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
      return takesAWhile ? machine.slowRead() : machine.state
    }
    const common = { type: 'read', query, input: takesAWhile ? SLOW_READ : 'state' } as const
    const { leaseRatio = 0 } = this.#settings
    if (leaseRatio > 0 && random.chance(leaseRatio)) return { ...common, consistency: 'lease' }
    if (random.chance(0.55)) return { ...common, consistency: 'linearizable' }
    const local = { ...common, consistency: 'local' } as const
    if (random.chance(0.55)) return { ...local, maxStalenessMs: this.#staleness() }
    return { ...local, minIndex: seen }
  }

  /**
   * Draws a staleness bound. Usually short, because a leader without a quorum steps down after one election timeout.
   */
  #staleness(): number {
    const longestMs = Math.ceil(this.#settings.longestStalenessMs / this.#random.pick([2, 8, 40]))
    return this.#random.integer(1, longestMs)
  }
}

function indexOf({ outcome, indexes }: CallRecord): number {
  return outcome === 'ok' ? (indexes.at(-1) ?? 0) : 0
}
