// A node's storage in a directory. A log stays in the store it was created in; only a new log has a choice. The library
// also refuses two logs in one directory.
import { mkdir, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { RaftStorage } from 'helios-raft'
import { type LogKind, logKindIn } from 'helios-raft/files'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import type { AtlasOptions } from '../config/options.js'
import { NEW_STORE } from '../config/store.js'
import { StartError } from '../config/usage-error.js'
import { errorText } from '../log/error-text.js'
import { directoryError, reasonOf } from './start-error.js'

export interface NodeStorage extends RaftStorage {
  readonly store: LogKind
  /** Whether a log was there already. */
  readonly isFound: boolean
}

const OWNER_ONLY = 0o700

const STORAGES: Readonly<Record<LogKind, (directory: string) => RaftStorage>> = {
  level: (directory) => levelStorage({ directory }),
  wal: (directory) => walStorage({ directory }),
}

/** Makes the missing directories of a server, and opens nothing. Throws StartError. */
export async function serverStorage({ dataDirectory, raftDirectory, store }: AtlasOptions): Promise<NodeStorage> {
  await makeDataDirectory(dataDirectory, '--data-dir')
  return await storageFor(raftDirectory, store, '--raft-data-dir')
}

/**
 * Makes the directory if it is missing, and opens nothing. Throws StartError.
 * @param wanted - null: the store of the log that is there, or the default
 * @param flag - the flag that named the directory
 */
export async function storageFor(directory: string, wanted: LogKind | null, flag: string): Promise<NodeStorage> {
  await makeDataDirectory(directory, flag)
  const found = await kindIn(directory, flag)
  if (found !== null && wanted !== null && found !== wanted) {
    throw new StartError(
      `${JSON.stringify(directory)} holds a log in the store ${found}, but ${wanted} is asked for: leave --store and ATLAS_STORE out to keep using that log, or choose another directory`,
    )
  }
  return storageOf(directory, found ?? wanted ?? NEW_STORE, found !== null)
}

/** The same for a log that must exist: makes nothing. Throws StartError. */
export async function storageIn(directory: string, flag: string): Promise<NodeStorage> {
  const cannot = `cannot read ${JSON.stringify(directory)} (${flag})`
  await stat(directory).catch((error: unknown) => {
    throw new StartError(`${cannot}: ${reasonOf(error)}`, { cause: error })
  })
  const found = await kindIn(directory, flag)
  if (found !== null) return storageOf(directory, found, true)
  throw new StartError(`${cannot}: no node has a log there; check the path`)
}

async function makeDataDirectory(directory: string, flag: string): Promise<void> {
  await makeDirectory(directory).catch((error: unknown) => {
    throw directoryError(error, directory, flag)
  })
}

/**
 * With its parents, one by one, because Node's recursive mkdir never ends where a file system answers ENOENT to mkdir, as /proc does.
 * Rejects with the system's error: EEXIST when a file is in its place. Several may make the same directories at once.
 */
async function makeDirectory(path: string): Promise<void> {
  if (await isMade(path)) return
  await makeDirectory(dirname(path))
  if (!(await isMade(path))) throw Object.assign(new Error(`cannot make ${path}`), { code: 'ENOENT' })
}

/** False when its parent is missing. */
async function isMade(path: string): Promise<boolean> {
  try {
    await mkdir(path, { mode: OWNER_ONLY })
    return true
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : undefined
    if (code === 'EEXIST' && (await stat(path)).isDirectory()) return true
    if (code !== 'ENOENT' || dirname(path) === path) throw error
    return false
  }
}

async function kindIn(directory: string, flag: string): Promise<LogKind | null> {
  return await logKindIn(directory).catch((error: unknown) => {
    throw new StartError(`cannot use ${JSON.stringify(directory)} (${flag}): ${errorText(error)}`, { cause: error })
  })
}

function storageOf(directory: string, store: LogKind, isFound: boolean): NodeStorage {
  return { ...STORAGES[store](directory), store, isFound }
}
