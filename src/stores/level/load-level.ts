// Loads LevelDB when the first database opens, so that everything else works on a platform without its binary. A bundle
// that contains this library gets the application's `level`, which may be older than ours, so that is checked first.
import type { Level } from 'level'
import { RaftError, textOf } from '../../base/errors.js'
import { hasCode } from '../../base/values.js'

/** The oldest major version of `level` for each use, and a public method that first appeared in that version. */
const OLDEST_LEVEL = {
  // Earlier versions expect callbacks, and their native code crashes the process without one.
  levelStorage: { version: 9, method: 'deferAsync' },
  LevelState: { version: 10, method: 'getSync' },
}
const BUNDLING_ADVICE = 'If you bundle your program, leave helios-raft external'

/** Resolves to the `Level` class. Rejects with RAFT_STORAGE if it can't be loaded, or is too old for `use`. */
export async function loadLevel(use: keyof typeof OLDEST_LEVEL = 'levelStorage'): Promise<typeof Level> {
  const loaded = await importLevel()
  const { version, method } = OLDEST_LEVEL[use]
  if (loaded !== undefined && method in loaded.prototype) return loaded
  const text = `${use} needs version ${version} or later of the package level, but an older one was loaded`
  throw new RaftError('RAFT_STORAGE', `${text}. ${BUNDLING_ADVICE}, so that it gets its own version.`)
}

/** Resolves to undefined for `level` 7 and earlier, which export no class. */
async function importLevel(): Promise<typeof Level | undefined> {
  try {
    const exported: { Level?: typeof Level; default?: { Level?: typeof Level } } = await import('level')
    // In a bundle with code splitting, a CommonJS package has only a default export.
    return exported.Level ?? exported.default?.Level
  } catch (cause) {
    const remedy = 'compile it with "npm rebuild classic-level", or use walStorage (--store wal) and no LevelState'
    const text = `LevelDB can't be loaded: ${textOf(cause).trim()}`
    const advice = hasCode(cause, 'ERR_DLOPEN_DISABLED')
      ? 'It is a native addon: run without --permission and --no-addons'
      : `${BUNDLING_ADVICE}. Otherwise ${remedy}`
    throw new RaftError('RAFT_STORAGE', `${text}. ${advice}.`, { cause })
  }
}
