// An invariant checker with virtual disks, and helpers to feed it. Shared by the tests of Invariants, NodeObserver and
// History.
import type { CoreState } from '../../../src/core/index.js'
import type { HardState, LogEntry } from '../../../src/core/types.js'
import { chainOf, EMPTY_CHAIN, type ChainedEntry } from '../../../src/testing/checkers/committed-log.js'
import { type CallRecord, History } from '../../../src/testing/checkers/history.js'
import { Invariants } from '../../../src/testing/checkers/invariants.js'
import { SimulationRandom } from '../../../src/testing/base/prng.js'
import { ProcessGate } from '../../../src/testing/world/process-gate.js'
import { runTurns, Timeline } from '../../../src/testing/world/timeline.js'
import { VirtualDisk } from '../../../src/testing/disk/virtual-disk.js'

/** Returns an entry with a one-byte command. */
export const entry = (index: number, term: number, byte = index): LogEntry => {
  return { index, term, type: 'command', timestamp: 0, data: Uint8Array.of(byte) }
}

/** Returns the entries as one log, each with its chain hash. */
export function logOf(...entries: LogEntry[]): ChainedEntry[] {
  let chain = EMPTY_CHAIN
  return entries.map((one) => {
    chain = chainOf(chain, one)
    return { entry: one, chain }
  })
}

/** Returns the state of a follower in term 2. `terms` are the terms of the runs that start at indexes 1 and 2. */
export function coreState({ lastIndex, terms }: { lastIndex: number; terms: readonly number[] }): CoreState {
  const runs = terms.map((term, at) => ({ first: at + 1, term }))
  const log = { baseIndex: 0, baseTerm: 0, lastIndex, runs, termHistory: [], configurations: [] }
  const indexes = { commitIndex: 0, lastApplied: 0 }
  const own = {
    role: 'follower',
    currentTerm: 2,
    votedFor: null,
    ...indexes,
    change: null,
    transfer: null,
    progress: new Map(),
  }
  return { ...own, log } as unknown as CoreState
}

/** Virtual disks by node id, and the checkers that observe them. */
export class CheckedDisks {
  readonly timeline = new Timeline()
  readonly disks = new Map<string, VirtualDisk>()
  readonly invariants = new Invariants(this.timeline, this.disks)
  readonly history = new History(this.invariants)

  constructor(...ids: string[]) {
    for (const id of ids) {
      this.disks.set(id, new VirtualDisk({ timeline: this.timeline, random: new SimulationRandom(1n) }))
    }
  }

  /** Writes entries in term 1, with a vote for `a`. */
  write(id: string, ...entries: LogEntry[]): Promise<void> {
    return this.vote(id, { currentTerm: 1, votedFor: 'a' }, entries)
  }

  async vote(id: string, hardState: HardState, entries: readonly LogEntry[] = []): Promise<void> {
    const disk = this.disks.get(id) as VirtualDisk
    void disk.attach(new ProcessGate(this.timeline)).write({ hardState, entries })
    await runTurns(() => this.timeline.step(Number.POSITIVE_INFINITY))
  }

  /** Reports the entries to the checker as committed and applied on `a`. */
  commit(...judged: ChainedEntry[]): void {
    for (const one of judged) {
      this.invariants.commits('a', one, one.entry.term)
      this.invariants.applied('a', one.entry.index, one.entry.data[0])
    }
  }

  call(...commands: Uint8Array[]): CallRecord {
    const start = { client: 1, node: 'a', incarnation: 1, input: null, commands, isRead: commands.length === 0 }
    return this.history.begin(start, this.timeline.nowMs)
  }
}
