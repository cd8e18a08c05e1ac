// The expected state of each sub-state machine (part) at each log index, recorded from the first node that applies each
// command. If that node skips or repeats a command, the other nodes differ from this model. If a later node does, that
// node differs.
import type { LogIndex } from '../../../../dist/core/types.js'
import { ChainMachine, type ChainState } from '../swarm/chain-machine.js'

const INITIAL = new ChainMachine().state

export class ChainModel {
  /** For each sub-state machine, its state after each of its commands, in log order. */
  readonly #parts: ReadonlyMap<string, { readonly index: LogIndex; readonly state: ChainState }[]>

  constructor(names: readonly string[]) {
    this.#parts = new Map(names.map((name) => [name, []]))
  }

  applied(name: string, index: LogIndex, state: ChainState): void {
    const steps = this.#parts.get(name) ?? []
    if (index > (steps.at(-1)?.index ?? 0)) steps.push({ index, state })
  }

  /** Returns whether the given state is the expected state of the sub-state machine `name` at `index`. */
  isAt(name: string, index: LogIndex, { hash, count }: ChainState): boolean {
    const due = this.#partAt(name, index)
    return due.hash === hash && due.count === count
  }

  /** Returns the state that a read at `index` must see. */
  stateAt(index: LogIndex): ChainState {
    return joinStates([...this.#parts.keys()].map((name) => this.#partAt(name, index)))
  }

  #partAt(name: string, index: LogIndex): ChainState {
    return this.#parts.get(name)?.findLast((step) => step.index <= index)?.state ?? INITIAL
  }
}

/** Combines the states of all sub-state machines into a single state. */
export function joinStates(states: readonly ChainState[]): ChainState {
  return states.reduce((all, { hash, count }) => ({
    hash: (Math.imul(all.hash, 31) + hash) >>> 0,
    count: all.count + count,
  }))
}
