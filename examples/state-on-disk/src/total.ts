// A slow read that doesn't delay `apply`: an iterator reads a point-in-time view from disk while later commands are
// applied.
import { type LevelSource, ReplicatedLevel } from 'helios-raft/abstract-level'

/**
 * Returns the sum of all accounts of a LevelBank as of a single log index. The read is linearizable.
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
