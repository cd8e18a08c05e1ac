// Adds a command to a LevelState. Unlike a transaction, a command never conflicts. A ReplicatedLevel named `shop` reads
// the same keys, and its change feed reports these writes.
import { LevelState } from 'helios-raft/abstract-level'

export class Stock extends LevelState {
  // Runs in the proposing process. Throw to keep a command out of the log.
  validate({ item, count }) {
    if (typeof item !== 'string' || !Number.isSafeInteger(count) || count < 1) {
      throw new Error('give an item and a count')
    }
  }

  execute({ item, count }, transaction) {
    const shop = transaction.database('shop', { valueEncoding: 'json' })
    const stock = shop.get(`stock/${item}`) ?? 0
    if (stock < count) return { taken: false }
    shop.put(`stock/${item}`, stock - count)
    return { taken: true }
  }
}

// Proposes the command. The cluster must have been opened with `states: { data: new Stock() }`.
export const take = (cluster, item, count) => cluster.state('data').propose({ item, count })
