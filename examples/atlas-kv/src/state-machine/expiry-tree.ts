// Keys that have an expiry, ordered by expiry time. However many keys are due, they are removed as a few branches with
// precomputed totals, without visiting each key. The tree never decides what expires: log time does.
import { type DueBranch, DueTree } from 'helios-raft'
import { hashOf } from './key-table.js'
import type { KvEntry } from './stored-value.js'
import { Totals } from './totals.js'

export type ExpiryBranch = DueBranch<KvEntry, Totals>

export class ExpiryTree extends DueTree<KvEntry, Totals> {
  constructor(leafKeys?: number) {
    super({
      dueOf: ({ expireAt }) => expireAt,
      hashOf,
      totals: { none: () => new Totals(), of: (key, entry) => Totals.of(key, entry) },
      leafKeys,
    })
  }
}
