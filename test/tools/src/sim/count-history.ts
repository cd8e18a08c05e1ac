// Converts a run's calls into a history that can be checked without the log. Each result of the simulator's state
// machine includes the number of commands applied, so clients see a counter: each command adds 1, and a read returns
// the count.
import type { CallRecord } from '../../../../dist/testing/checkers/history.js'
import type { LinearizabilityModel } from '../../../../dist/testing/linearizability/model.js'
import { kv, type KvInput, type KvOutput } from '../../../../dist/testing/linearizability/models/kv.js'
import type { Operation } from '../../../../dist/testing/linearizability/operation.js'
import type { ChainState } from '../swarm/chain-machine.js'

export type CountOperation = Operation<KvInput, KvOutput>

const key = 'commands'

/** Builds the history, omitting local reads, which may be stale, and reads that got no result. */
export function countHistory(records: readonly CallRecord[]): readonly CountOperation[] {
  return records.flatMap((record) => (record.isRead ? readOf(record) : writesOf(record)))
}

/**
 * Returns `models.kv` specialized for histories in which each write adds 1. It never assigns a write with an unknown
 * outcome a count that an acknowledged write returned. Such orderings fail anyway, but much later, and with hundreds of
 * unknown writes there are too many to try.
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
  // The key doesn't exist until the first `add`.
  return [{ client, input: { op: 'get', key }, invokedMs, returnedMs, outcome, output: count === 0 ? null : count }]
}

/**
 * Returns one operation per command, because a read may fall between two commands of a call, and a leader may crash
 * after replicating only the first.
 */
function writesOf({ client, invokedMs, returnedMs, outcome, output, commands }: CallRecord): readonly CountOperation[] {
  const call = { client, input: { op: 'add', key, by: 1 }, invokedMs, returnedMs } as const
  if (outcome === 'ok') {
    return (output as readonly ChainState[]).map(({ count }) => ({ ...call, outcome, output: count }))
  }
  if (outcome === 'rejected') return commands.map(() => ({ ...call, outcome }))
  return commands.map(() => ({ ...call, returnedMs: Number.POSITIVE_INFINITY, outcome: 'unknown' }))
}
