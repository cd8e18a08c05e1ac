// Fuzz target for the client histories that the linearizability checker reads.
import {
  checkLinearizability,
  type LinearizabilityModel,
  models,
} from '../../../../dist/testing/linearizability/index.js'
import { isRaftError } from '../../../../dist/base/errors.js'
import type { FuzzTarget } from '../harness/target.js'

const HISTORY = [
  { client: 1, input: { op: 'set', key: 'k', value: 'a' }, invokedMs: 0, returnedMs: 5, outcome: 'ok' },
  { client: 2, input: { op: 'get', key: 'k' }, invokedMs: 2, returnedMs: 4, outcome: 'ok', output: 'a' },
  { client: 1, input: { op: 'cas', key: 'k', from: 'a', to: 'b' }, invokedMs: 6, returnedMs: 9, outcome: 'unknown' },
  { client: 2, input: { op: 'add', key: 'n', by: 2 }, invokedMs: 6, returnedMs: 7, outcome: 'ok', output: 2 },
]
/** Time limit for a search, whose cost grows with the number of possible operation orderings. */
const SEARCH_MS = 20

/** Wraps the error that a model throws for an invalid operation, which the checker propagates to its caller. */
class ModelError extends Error {}

const kv = models.kv() as LinearizabilityModel<unknown, unknown, unknown>
const model = Object.fromEntries(
  Object.entries(kv).map(([name, ask]) => [name, tagged(ask as (...args: readonly unknown[]) => unknown)]),
) as unknown as typeof kv

function tagged(ask: (...args: readonly unknown[]) => unknown): (...args: readonly unknown[]) => unknown {
  return (...args) => {
    try {
      return ask(...args)
    } catch (error) {
      throw new ModelError('the model refused an operation', { cause: error })
    }
  }
}

const histories: FuzzTarget = {
  name: 'histories',
  samples: () => [Buffer.from(JSON.stringify(HISTORY))],
  words: ['null', '[]', '{}', '"unknown"', '"ok"', '"rejected"', '1e999', '"op":"del"', ','],
  feed(input) {
    let history: never
    try {
      history = JSON.parse(Buffer.from(input).toString()) as never
    } catch {
      return 'refused'
    }
    checkLinearizability(model, history, { timeoutMs: SEARCH_MS })
  },
  isRefusal: (error) => error instanceof ModelError || isRaftError(error, 'RAFT_INVALID_OPTION'),
}

export const HISTORY_TARGETS: readonly FuzzTarget[] = [histories]
