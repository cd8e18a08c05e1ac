// The reads of `LevelState.database`. They pass through the node, because the caller may be another part's `apply`,
// which must see the values as of its own log index even when it is replayed after a restart.
import type { StateDisk } from '../../interfaces/state-disk.js'
import type { KeyReader, NodeOpenContext } from '../../node/layer-access.js'
import { asBuffer } from '../encodings.js'
import { Draft } from './draft.js'
import { bytesOf } from './extended-values.js'
import type { LevelStore } from './level-store.js'
import { Transaction } from './transaction.js'

const readers = new WeakMap<LevelStore, KeyReader | undefined>()

/** Returns the store's `disk`, which also connects `OutsideReads` to the node that opens it. */
export function recordingDisk(store: LevelStore): StateDisk {
  return {
    ...store.disk,
    open(context: NodeOpenContext) {
      readers.set(store, context.recordReads?.())
      return store.disk.open(context)
    },
  }
}

export class OutsideReads extends Transaction {
  readonly #store: LevelStore

  constructor(store: LevelStore) {
    super(store, new Draft(store, { index: 0, timestamp: 0 }))
    this.#store = store
  }

  override get(key: string): Buffer | undefined {
    const read = readers.get(this.#store)
    const fetch = (): Buffer | undefined => {
      const found = this.#store.getSync(key)
      return found && bytesOf(found)
    }
    const value = read === undefined ? fetch() : read(key, fetch)
    return value && asBuffer(value)
  }
}
