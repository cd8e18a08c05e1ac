// The loads whose cost has a budget, and the shape of what is counted for each.

export interface Load {
  readonly name: string
  /** `propose` runs on bare nodes, `set` and `put` on `openCluster`. */
  readonly call: 'propose' | 'set' | 'put'
  readonly callerCount: number
  /** Few enough that no garbage collection falls into the load, even at twice today's cost. */
  readonly writesPerCaller: number
  readonly valueBytes: number
}

/** The loads share their clusters, so their order affects the figures. */
export const LOADS: readonly Load[] = [
  { name: 'propose x 1', call: 'propose', callerCount: 1, writesPerCaller: 200, valueBytes: 256 },
  { name: 'propose x 256', call: 'propose', callerCount: 256, writesPerCaller: 10, valueBytes: 256 },
  { name: 'propose x 16, 16 KiB', call: 'propose', callerCount: 16, writesPerCaller: 3, valueBytes: 16_384 },
  { name: 'map.set x 1', call: 'set', callerCount: 1, writesPerCaller: 200, valueBytes: 256 },
  { name: 'map.set x 64', call: 'set', callerCount: 64, writesPerCaller: 10, valueBytes: 256 },
  { name: 'Level put x 1', call: 'put', callerCount: 1, writesPerCaller: 200, valueBytes: 256 },
  { name: 'Level put x 64', call: 'put', callerCount: 64, writesPerCaller: 10, valueBytes: 256 },
]

/** A load on one disk store, or on the TCP transport, without a node. Each batch counts as one write. */
export interface ComponentLoad {
  readonly name: string
  readonly component: 'wal' | 'level' | 'tcp'
  /** Few enough that a store never starts another file. */
  readonly batchCount: number
  /** For TCP, few enough that a message arrives in one read. */
  readonly entriesPerBatch: number
  readonly valueBytes: number
}

/** These run only on Linux, because the stores make other calls to sync a file on other systems. */
export const COMPONENT_LOADS: readonly ComponentLoad[] = [
  { name: 'walStorage, batch of 1', component: 'wal', batchCount: 50, entriesPerBatch: 1, valueBytes: 256 },
  { name: 'walStorage, batch of 64', component: 'wal', batchCount: 10, entriesPerBatch: 64, valueBytes: 256 },
  { name: 'levelStorage, batch of 1', component: 'level', batchCount: 50, entriesPerBatch: 1, valueBytes: 256 },
  { name: 'levelStorage, batch of 64', component: 'level', batchCount: 10, entriesPerBatch: 64, valueBytes: 256 },
  { name: 'TCP, batch of 1', component: 'tcp', batchCount: 50, entriesPerBatch: 1, valueBytes: 256 },
  { name: 'TCP, batch of 16', component: 'tcp', batchCount: 50, entriesPerBatch: 16, valueBytes: 256 },
]

export const FIGURES = ['calls', 'heapBytes', 'bufferBytes'] as const
export type Figure = (typeof FIGURES)[number]

/** What one write costs all three members together, or in a disk store's load, that one store. */
export type Cost = Readonly<Record<Figure, number>>

export interface MeasuredLoad {
  readonly cost: Cost
  /** Calls per write, by `FILE FUNCTION`. */
  readonly functions: Readonly<Record<string, number>>
}

/** The results by the name of the load. */
export type Measurement = Readonly<Record<string, MeasuredLoad>>
