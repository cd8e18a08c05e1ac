// A slow read that doesn't hold up `apply`: an iterator pins the state, and reads the disk while later commands run.
import { type LevelSource, ReplicatedLevel } from 'helios-raft/abstract-level'

/**
 * The sum of all accounts of a LevelBank at one index. Linearizable.
 * @param bank - `cluster.state('bank')`, or `{ node, machine }`
 */
export async function totalOf(bank: LevelSource): Promise<number> {
  const accounts = new ReplicatedLevel<string, number>(bank, 'accounts', { valueEncoding: 'json' })
  try {
    let total = 0
    for await (const balance of accounts.values()) total += balance
    return total
  } finally {
    await accounts.close()
  }
}
