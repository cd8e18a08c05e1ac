// Records a random run as a plan: every fault and every client call, with its time.
import type { NodeId } from '../../../../dist/core/types.js'
import type { RecordedCall } from '../../../../dist/testing/cluster/caller.js'
import type { ChainMachine, ChainState } from '../swarm/chain-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { Fault } from '../../../../dist/testing/cluster/fault-plan.js'
import type { SwarmSettings } from '../swarm/swarm-settings.js'
import { SLOW_READ } from '../swarm/workload.js'
import type { PlannedCall, SimulationPlan } from './plan.js'

type ChainCluster = Cluster<Uint8Array, ChainState, ChainMachine>

/** Records one run. */
export class PlanRecorder {
  readonly #faults: Fault[] = []
  readonly #calls: PlannedCall[] = []
  #begun: { readonly seed: bigint; readonly settings: SwarmSettings; readonly cluster: ChainCluster } | null = null
  #endMs: number | null = null

  /** Starts recording. */
  begin(run: { readonly seed: bigint; readonly settings: SwarmSettings; readonly cluster: ChainCluster }): void {
    this.#begun = run
    const { cluster } = run
    cluster.onInject = (fault) => {
      if (this.#endMs === null) this.#faults.push({ ...fault, atMs: cluster.nowMs })
    }
  }

  /** Records a call made by the workload. */
  call(on: NodeId, { client, action, timeoutMs }: RecordedCall<Uint8Array>): void {
    if (this.#begun === null || this.#endMs !== null) return
    this.#calls.push({ atMs: this.#begun.cluster.nowMs, client, on, timeoutMs, action: planned(action) })
  }

  /** Marks the end of the fault injection phase. */
  end(): void {
    this.#endMs = this.#begun?.cluster.nowMs ?? null
  }

  /** The plan recorded so far, or null if the run never started. */
  get plan(): SimulationPlan | null {
    if (this.#begun === null) return null
    const { seed, cluster, settings } = this.#begun
    const { bias: _bias, nemesis: _nemesis, workload: _workload, ...drawn } = settings
    const kept = { ...drawn, durationMs: Math.min(drawn.durationMs, this.#endMs ?? cluster.nowMs), maxEvents: 100_000 }
    return { seed, settings: kept, faults: this.#faults.slice(), calls: this.#calls.slice() }
  }
}

function planned(action: RecordedCall<Uint8Array>['action']): PlannedCall['action'] {
  if (action.type === 'propose') {
    const commands = action.commands.map((command) => {
      const number = new DataView(command.buffer, command.byteOffset).getUint32(0)
      return { number, sizeBytes: command.length }
    })
    return { type: 'propose', commands }
  }
  const { consistency, minIndex, maxStalenessMs, input } = action
  return { type: 'read', consistency, minIndex, maxStalenessMs, isSlow: input === SLOW_READ }
}
