// Finds the transactions of a state machine, also among the parts of `combine`, and reads the batches in its commands.
import { oneOf, refuse, show } from '../../base/option-checks.js'
import { isObject } from '../../base/values.js'
import { ORIGIN, type Subtree } from '../../node/application/machine-tree.js'
import type { Machine } from '../../transactions/node-link.js'
import { type Batch, type BatchCalls, isBatch } from '../../transactions/state/batch-format.js'
import type { MachineOrigin } from '../../transactions/transaction-machine.js'

/** A state machine with transactions, alone or as a part. */
export interface Layer extends Machine {
  /** The names of the parts that lead to it. */
  readonly path: readonly string[]
  /** The result of `createStateMachine`. */
  readonly stateMachine: Subtree['given']
}

export interface FoundTransaction {
  readonly layer: Layer
  /** Its name in the layer's table. */
  readonly name: string
}

/** Returns the state machines with transactions that a node would find. */
export function layersOf(machine: object, path: readonly string[] = []): readonly Layer[] {
  const origin = (machine as Subtree['given'])[ORIGIN]
  if (origin?.transactions !== undefined) {
    return [{ ...(origin.transactions as MachineOrigin).machine, path, stateMachine: origin.machine }]
  }
  return [...(origin?.parts ?? [])].flatMap(([name, { given }]) => layersOf(given, [...path, name]))
}

/** Returns the transactions by their path, such as `transfer` or `bank/transfer`. */
export function transactionsOf(machine: object): ReadonlyMap<string, FoundTransaction> {
  const found = layersOf(machine).flatMap((layer) => layer.table.names.map((name) => ({ layer, name })))
  return new Map(found.map((each) => [pathOf(each), each]))
}

export function pathOf({ layer, name }: FoundTransaction): string {
  return [...layer.path, name].join('/')
}

/** @throws RaftError RAFT_INVALID_OPTION */
export function refuseUnknownTransaction(path: string, known: readonly string[]): never {
  const advice =
    known.length > 0
      ? `use ${oneOf(known)}`
      : 'the state machine has none, or a wrapper hides them. Return the result of createStateMachine itself, alone or as a part of `combine`'
  return refuse(`there is no transaction ${show(path)}: ${advice}`)
}

/** Returns the batch in a decoded command, which may be addressed to a part; null if there is none. */
export function batchIn(command: unknown): Batch | null {
  if (isBatch(command)) return command
  const isForPart = isObject(command) && ('part' in command || '$part' in command) && 'command' in command
  return isForPart ? batchIn(command.command) : null
}

export function describeBatch({ calls: text }: Batch): string {
  const [, calls] = JSON.parse(text) as BatchCalls
  if (calls.length === 0) return 'a batch without calls'
  return `a batch that called ${calls.map(([, , transaction]) => transaction).join(', ')}`
}
