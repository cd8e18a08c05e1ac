// A test replica of the cluster's state at version 4, with shorthands for map, session, cache and rate-limit commands.
import { msgpackCodec } from 'helios-raft'
import { type BudgetName, DEFAULT_LIMITS, type StateLimits } from '../../../../src/cluster/state/budgets.js'
import { type ClusterCommand, ClusterState } from '../../../../src/cluster/state/cluster-state.js'

const STARTED = 1_700_000_000_000

export class BudgetReplica {
  state = new ClusterState()
  version: number
  #index = 0

  constructor(version = 4) {
    this.version = version
    this.apply(['processes', { type: 'hello', id: 'a', after: 0, aliveMs: 9, foundingId: 'f' }])
  }

  /** Applies a command after passing it through validation and the codec, as a node does. */
  apply(command: readonly unknown[]): any {
    const read = msgpackCodec.decode(msgpackCodec.encode(this.state.beforePropose(command as ClusterCommand)))
    const index = ++this.#index
    return this.state.apply(read as ClusterCommand, {
      index,
      term: 1,
      timestamp: STARTED + index,
      version: this.version,
    })
  }

  limit(limits: Partial<StateLimits>): void {
    this.apply(['limits', 1, { type: 'set', limits: { ...DEFAULT_LIMITS, ...limits } }])
  }

  set(map: string, key: string, more: object = {}): any {
    return this.apply(['maps', 1, { type: 'set', map, key, value: new Uint8Array(74), ...more }])
  }

  mark(map: string, kind: string, ...keys: string[]): any {
    return this.apply(['maps', 1, { type: 'mark', map, keys, kind }])
  }

  draw(name: string, key: string, more: object = {}): any {
    return this.apply(['rates', 1, { type: 'draw', name, key, want: 1, windowMs: 900_000, ...more }])
  }

  keys(map: string): string[] {
    return [...(this.state.parts.maps.table(map)?.entries.keys() ?? [])]
  }

  usage(name: BudgetName) {
    return this.state.usage().find((usage) => usage.name === name)!
  }

  /** Returns a replica that is restored from a snapshot of this one. */
  async twin(): Promise<BudgetReplica> {
    const twin = new BudgetReplica(this.version)
    twin.#index = this.#index
    await twin.state.restore(this.state.snapshot(), { configuration: { stateVersion: this.version } } as never)
    return twin
  }
}
