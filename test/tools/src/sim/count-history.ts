// The calls of a run as a history that can be judged without the log. Each answer of the simulator's state machine says how many
// commands it has applied, so to its clients it is a counter: each command adds 1, and a read returns the count.
import type { CallRecord } from '../../../../dist/testing/checkers/history.js'
import type { LinearizabilityModel } from '../../../../dist/testing/linearizability/model.js'
import { kv, type KvInput, type KvOutput } from '../../../../dist/testing/linearizability/models/kv.js'
import type { Operation } from '../../../../dist/testing/linearizability/operation.js'
import type { ChainState } from '../swarm/chain-machine.js'

export type CountOperation = Operation<KvInput, KvOutput>

const key = 'commands'

/** Leaves out local reads, which may be stale, and reads without an answer. */
export function countHistory(records: readonly CallRecord[]): readonly CountOperation[] {
  return records.flatMap((record) => (record.isRead ? readOf(record) : writesOf(record)))
}

/**
 * `models.kv` for a history in which each write adds 1. It keeps an unknown write from a count that an answered one has. Such an order
 * fails anyway, but much later, and with hundreds of unknown writes there are too many of them to try.
 */
export function countModel(history: readonly CountOperation[]): LinearizabilityModel<unknown, KvInput, KvOutput> {
  const model = kv()
  const answered = history.filter(({ input, outcome }) => input.op === 'add' && outcome === 'ok')
  const taken = new Set(answered.map(({ input, output }) => `${input.key} ${output}`))
  return {
    ...model,
    step(state, input, output) {
      const next = model.step(state, input, output)
      return input.op === 'add' && output === undefined && taken.has(`${input.key} ${String(next)}`) ? null : next
    },
  }
}

function readOf({ client, invokedMs, returnedMs, outcome, output, isLocal }: CallRecord): readonly CountOperation[] {
  if (outcome !== 'ok' || isLocal) return []
  const { count } = output as ChainState
  // A key that nothing was added to doesn't exist.
  return [{ client, input: { op: 'get', key }, invokedMs, returnedMs, outcome, output: count === 0 ? null : count }]
}

/** One for each command: a read may come between two commands of a call, and a leader may die after it passed on the first. */
function writesOf({ client, invokedMs, returnedMs, outcome, output, commands }: CallRecord): readonly CountOperation[] {
  const call = { client, input: { op: 'add', key, by: 1 }, invokedMs, returnedMs } as const
  if (outcome === 'ok')
    return (output as readonly ChainState[]).map(({ count }) => ({ ...call, outcome, output: count }))
  if (outcome === 'rejected') return commands.map(() => ({ ...call, outcome }))
  return commands.map(() => ({ ...call, returnedMs: Number.POSITIVE_INFINITY, outcome: 'unknown' }))
}
