// Runs a Level-based package that assumes a single writer. Only one process at a time opens the package: the one that
// is elected for the role `name`. Send all requests, including reads, to the process that `cluster.leaderOf(name)`
// returns. When that process fails, another one opens the package on the same data, with an empty cache.
import { ReplicatedLevel } from 'helios-raft/abstract-level'

export function inOneProcess(cluster, name, openPackage) {
  return cluster.lead(name, async ({ signal }) => {
    // Takes the place of the class `Level`, for example in `new SearchIndex({ Level })`.
    class Level extends ReplicatedLevel {
      constructor(location, options) {
        signal.throwIfAborted()
        super(cluster.state('data'), location, options)
        signal.addEventListener('abort', () => this.close()) // later calls of the package fail
      }
    }
    await openPackage(Level, signal)
  })
}
