// Loads LevelDB when the first database opens, so that everything else works on a platform without its binary.
import type { Level } from 'level'
import { RaftError, textOf } from '../../errors.js'

/** Resolves to the `Level` class. Rejects with RAFT_STORAGE if it can't be loaded. */
export async function loadLevel(): Promise<typeof Level> {
  try {
    return (await import('level')).Level
  } catch (cause) {
    const advice = 'Compile it with "npm rebuild classic-level", or use walStorage (--store wal) and no LevelState'
    throw new RaftError('RAFT_STORAGE', `LevelDB can't be loaded: ${textOf(cause).trim()}. ${advice}.`, { cause })
  }
}
