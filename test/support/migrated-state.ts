// A state whose migrations show in its values if one is skipped, repeated, or runs at another index.
import { createStateMachine, type StateMachine } from 'helios-raft'

export interface Prices {
  /** In euros at version 1, in cents at version 2, and with a fee of 1 at version 3. */
  readonly prices: Map<number, { amount: number }>
  /** The versions of the migrations that have run. */
  readonly migrated: number[]
}

export const MIGRATIONS: Record<number, (state: Prices) => void> = {
  2({ prices, migrated }) {
    for (const price of prices.values()) price.amount *= 100
    migrated.push(2)
  },
  3({ prices, migrated }) {
    for (const price of prices.values()) price.amount += 1
    migrated.push(3)
  },
}

/** A command adds a price of so many euros, and returns the migrations that it has seen. */
export function createPrices(version: number, options: object = {}) {
  return createStateMachine<Prices, number, number[]>({
    initialState: { prices: new Map(), migrated: [] },
    version,
    migrations: Object.fromEntries(Object.entries(MIGRATIONS).filter(([key]) => Number(key) <= version)),
    apply({ prices, migrated }, euros, { version: active = 1 }) {
      prices.set(prices.size, { amount: [euros, 100 * euros, 100 * euros + 1][active - 1]! })
      return migrated
    },
    concurrentSnapshots: true,
    ...options,
  })
}

export const amountsOf = ({ prices }: Prices): number[] => [...prices.values()].map(({ amount }) => amount)

/** Hides the state machine from the node. */
export function hidden(inner: StateMachine<any>): StateMachine<any> {
  return {
    version: inner.version,
    apply: (command, context) => inner.apply(command, context),
    snapshot: (context) => inner.snapshot(context),
    restore: (chunks, meta) => inner.restore(chunks, meta),
    ...(inner.digest && { digest: (context) => inner.digest!(context) }),
  }
}
