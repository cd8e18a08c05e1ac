// The two ways in which users write a state machine, as the programs of the release data. That data holds hashes of their
// states, so never change what they compute. `fee` stands for a later edit of `apply` that forgot to raise `version`.
import { json } from 'node:stream/consumers'

/** One batch of commands, which deposits 2 into each of 10 accounts. */
export const DEPOSITS = Array.from({ length: 20 }, (_, at) => ({ id: `account-${at % 10}`, amount: 1 }))

/**
 * Returns a plain state with many kinds of values, which the library hashes itself. Version 2 adds `cents`.
 * @param createStateMachine - that of any release
 */
export function createAccounts(createStateMachine, { version, fee = 0 }) {
  const addCents = ({ accounts }) => {
    for (const account of accounts.values()) account.cents = BigInt(account.sum * 100)
  }
  return createStateMachine({
    initialState: { accounts: new Map(), names: new Set(), recent: [], total: 0 },
    version,
    migrations: version > 1 ? { 2: addCents } : {},
    apply(state, { id, amount }, context) {
      const sum = (state.accounts.get(id)?.sum ?? 0) + amount - fee
      const account = { sum, share: sum / 7, key: Uint8Array.of(0, 255), changedAt: new Date(context.timestamp) }
      if (context.version > 1) account.cents = BigInt(sum * 100)
      state.accounts.set(id, account)
      state.names.add(`${id} ä値🎈`)
      state.recent = [...state.recent.slice(-2), { id, isFirst: sum === amount, remark: null }]
      state.total += amount
      return state.total
    },
  })
}

/** A class with its own snapshot format, which is compared by its digest. Its versions behave alike. */
export class Totals {
  #sums = new Map()
  #fee

  constructor({ version, fee = 0 }) {
    this.version = version
    this.#fee = fee
  }

  get state() {
    return Object.fromEntries(this.#sums)
  }

  apply({ id, amount }) {
    this.#sums.set(id, (this.#sums.get(id) ?? 0) + amount - this.#fee)
    return this.#sums.values().reduce((total, sum) => total + sum)
  }

  digest() {
    return [...this.#sums.values()].join()
  }

  snapshot() {
    return Buffer.from(JSON.stringify([...this.#sums]))
  }

  async restore(chunks) {
    this.#sums = new Map(await json(chunks))
  }
}
