// A state machine that shows itself to the node as one with `transactions`. Its commands are effects, which it skips if
// they don't fit. Its records are in a field that counts as unset, so that snapshots hold them and only `records` shows them.
import { createStateMachine } from 'helios-raft'
import { ORIGIN, type Origin, type TransactionsOrigin } from '../../../../src/node/application/machine-tree.js'

/** Sets top-level fields, provided that the record has this revision and `cents` has the value `replaces`. */
export interface Effects {
  readonly revision: number
  readonly replaces?: number
  readonly fields?: Record<string, unknown>
  readonly keys?: readonly string[]
}

interface BankOptions {
  readonly fields?: Record<string, unknown>
  readonly hasDigest?: boolean
}

export function effectsBank({ fields = { cents: 0 }, hasDigest = false }: BankOptions = {}) {
  const layer = {
    record: { revision: 0, skippedAt: 0 },
    keys: new Map<string, string>(),
    setFields: new Set<string>(),
  }
  const machine = createStateMachine({
    initialState: { layer, ...fields } as { layer: typeof layer } & Record<string, any>,
    apply(state, effects: Effects, { index }) {
      const { record, keys, setFields } = state.layer
      if (effects.revision !== record.revision) return
      if (effects.replaces !== undefined && effects.replaces !== state['cents']) {
        record.skippedAt = index
        return
      }
      record.revision += 1
      Object.assign(state, effects.fields)
      for (const name of Object.keys(effects.fields ?? {})) setFields.add(name)
      for (const key of effects.keys ?? []) keys.set(key, 'outcome')
    },
    digest: hasDigest ? (state) => (transactions.unsetFields.size > 1 ? '' : String(state['cents'])) : undefined,
  })
  const { state } = machine
  const transactions: TransactionsOrigin = {
    get unsetFields() {
      return new Set(['layer', ...Object.keys(fields)]).difference(state.layer.setFields)
    },
    get skippedAt() {
      return state.layer.record.skippedAt
    },
    records() {
      const { record, keys } = state.layer
      if (record.revision === 0) return []
      return [
        ['$transactions', record],
        ['$idempotencyKeys', keys],
      ]
    },
  }
  Object.assign((machine as unknown as { [ORIGIN]: Origin })[ORIGIN], { transactions })
  return machine
}

export type EffectsBank = ReturnType<typeof effectsBank>

/** Returns the effects of a deposit, as a leader with this state computes them. */
export function depositOn({ layer, cents }: EffectsBank['state'], amount: number): Effects {
  return { revision: layer.record.revision, replaces: cents, fields: { cents: cents + amount } }
}
