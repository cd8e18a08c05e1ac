// The storage medium of a built-in log store on a simulated disk: records for LevelLogStore, files for WalLogStore. The
// medium outlives the processes that use it.
import type { LogIndex } from '../../core/types.js'
import type { LogStore } from '../../interfaces/log-store.js'
import { LevelLogStore } from '../../stores/level/level-log-store.js'
import { keyOf, TABLE } from '../../stores/level/keys.js'
import type { LogFiles } from '../../stores/wal/log-files.js'
import type { SimulationRandom } from '../base/prng.js'
import type { LogMedium, MediumAccess, StoredAs } from './medium.js'
import { keyText, VirtualLevel, VirtualLevelDatabase } from './virtual-level.js'
import { WalMedium } from './wal-medium.js'

/** Returns the medium for a storage format, or null if the disk holds plain entries. */
export function mediumFor({
  storedAs,
  random,
  wrapFiles,
}: {
  readonly storedAs?: StoredAs | undefined
  readonly random: SimulationRandom
  readonly wrapFiles?: ((files: LogFiles) => LogFiles) | undefined
}): LogMedium | null {
  if (storedAs === 'wal') return new WalMedium(random.fork('wal'), wrapFiles)
  return storedAs === 'level' ? new LevelMedium(new VirtualLevel()) : null
}

class LevelMedium implements LogMedium {
  readonly isRotten = false
  readonly #level: VirtualLevel

  constructor(level: VirtualLevel) {
    this.#level = level
  }

  copy(): LogMedium {
    return new LevelMedium(new VirtualLevel(this.#level))
  }

  store({ later, write }: MediumAccess): LogStore {
    const level = this.#level
    return new LevelLogStore({
      database: new VirtualLevelDatabase(level, {
        later,
        write: (changes, isSynced) => write({ commit: () => level.apply(changes, isSynced) }),
      }),
    })
  }

  rot(index: LogIndex): boolean {
    this.#level.rot(keyText(keyOf(TABLE.entry, index)))
    return true
  }

  crash(random: SimulationRandom): void {
    this.#level.crash((unsynced) => random.integer(0, unsynced))
  }
}
