// Executes a plan in place of the nemesis and the workload. Each fault and call fires at its scheduled time, regardless
// of the others' outcomes.
import type { Caller, CallerAction } from '../../../../dist/testing/cluster/caller.js'
import type { ChainMachine, ChainState } from '../swarm/chain-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import { SLOW_READ } from '../swarm/workload.js'
import type { PlannedCall, PlannedCommand, SimulationPlan } from './plan.js'

type ChainCluster = Cluster<Uint8Array, ChainState, ChainMachine>

/** Injects a plan's faults. */
export class PlannedFaults {
  readonly #cluster: ChainCluster
  readonly #plan: SimulationPlan
  #isEnded = false

  constructor(cluster: ChainCluster, plan: SimulationPlan) {
    this.#cluster = cluster
    this.#plan = plan
  }

  begin(): void {
    schedule(this.#cluster, this.#plan.faults, ({ atMs: _atMs, ...fault }) => {
      if (!this.#isEnded) this.#cluster.inject(fault)
    })
  }

  end(): void {
    this.#isEnded = true
  }
}

/** Issues a plan's client calls. */
export class PlannedWorkload {
  readonly #cluster: ChainCluster
  readonly #caller: Caller<Uint8Array, ChainState, ChainMachine>
  readonly #plan: SimulationPlan
  #isEnded = false

  constructor(cluster: ChainCluster, caller: Caller<Uint8Array, ChainState, ChainMachine>, plan: SimulationPlan) {
    this.#cluster = cluster
    this.#caller = caller
    this.#plan = plan
  }

  begin(): void {
    schedule(this.#cluster, this.#plan.calls, (call) => this.#make(call))
  }

  end(): void {
    this.#isEnded = true
  }

  #make({ on, client, timeoutMs, action }: PlannedCall): void {
    const process = this.#cluster.process(on)
    if (this.#isEnded || process?.isUp !== true) return
    this.#caller.call({ process, client, timeoutMs, action: callerAction(action) })
  }
}

/** Schedules items with the same time as a single event, as in the recorded run. */
function schedule<Item extends { readonly atMs: number }>(
  cluster: ChainCluster,
  items: readonly Item[],
  act: (item: Item) => void,
): void {
  const moments = new Map<number, Item[]>()
  for (const item of items) {
    const held = moments.get(item.atMs)
    if (held === undefined) moments.set(item.atMs, [item])
    else held.push(item)
  }
  for (const [atMs, together] of moments) cluster.timeline.schedule(atMs, () => together.forEach(act))
}

function callerAction(action: PlannedCall['action']): CallerAction<Uint8Array, ChainMachine> {
  if (action.type === 'propose') {
    const commands = action.commands.map(bytesOf)
    return { type: 'propose', commands, asMany: commands.length > 1, input: 'command' }
  }
  const { isSlow, consistency, minIndex, maxStalenessMs } = action
  const query = (machine: ChainMachine): ChainState | Promise<ChainState> => {
    return isSlow ? machine.slowRead() : machine.state
  }
  return { type: 'read', query, consistency, minIndex, maxStalenessMs, input: isSlow ? SLOW_READ : 'state' }
}

function bytesOf({ number, sizeBytes }: PlannedCommand): Uint8Array {
  const command = new Uint8Array(sizeBytes)
  new DataView(command.buffer).setUint32(0, number)
  return command
}
