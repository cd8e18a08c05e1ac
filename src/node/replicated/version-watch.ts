// Notices a state machine that keeps data of its own in `version`. The node still follows the changed value, because
// a log that it has already affected could not be replayed otherwise.
import { type Subtree, subtreesOf } from '../application/machine-tree.js'

/** Returns a check that warns, once for each part, if its `version` is no longer what it is now. */
export function watchVersions(tree: Subtree, warn: (message: string) => void): () => void {
  const watched = subtreesOf(tree).map(([name, { given }]) => ({
    name,
    given,
    version: given.version,
    hasWarned: false,
  }))
  return () => {
    // By index, because this runs after each batch of entries, and an iterator would be allocated.
    for (let at = 0; at < watched.length; at++) {
      const each = watched[at]
      if (!each || each.hasWarned || each.given.version === each.version) continue
      each.hasWarned = true
      warn(
        `The \`version\` of ${each.name} changed while it ran. That name is reserved for the version of its rules, and a restart can fail with RAFT_VERSION: rename your field, as docs/how-to/implement-a-state-machine.md#reserved-names describes`,
      )
    }
  }
}
