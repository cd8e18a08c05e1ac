// Sets up a node's storage in a directory. An existing log stays in the store that it was created with; the store can
// only be chosen for a new log. The library also rejects two logs in one directory.
import { mkdir, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { RaftStorage } from 'helios-raft'
import { type LogKind, logKindIn } from 'helios-raft/files'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import type { AtlasOptions } from '../config/options.js'
import { DEFAULT_STORE } from '../config/store.js'
import { StartError } from '../config/usage-error.js'
import { errorText } from '../log/error-text.js'
import { directoryError, reasonOf } from './start-error.js'

export interface NodeStorage extends RaftStorage {
  readonly store: LogKind
  /** Whether the directory already contained a log. */
  readonly isFound: boolean
}

const OWNER_ONLY = 0o700

const STORAGES: Readonly<Record<LogKind, (directory: string) => RaftStorage>> = {
  level: (directory) => levelStorage({ directory }),
  wal: (directory) => walStorage({ directory }),
}

/** Creates a server's directories if they are missing and returns its storage, unopened. Throws StartError. */
export async function serverStorage({ dataDirectory, raftDirectory, store }: AtlasOptions): Promise<NodeStorage> {
  await makeDataDirectory(dataDirectory, '--data-dir')
  return await storageFor(raftDirectory, store, '--raft-data-dir')
}

/**
 * Creates the directory if it is missing and returns its storage, unopened. Throws StartError.
 * @param wanted - the requested store, or null for the existing log's store or else the default
 * @param flag - the flag that specified the directory
 */
export async function storageFor(directory: string, wanted: LogKind | null, flag: string): Promise<NodeStorage> {
  await makeDataDirectory(directory, flag)
  const found = await kindIn(directory, flag)
  if (found !== null && wanted !== null && found !== wanted) {
    throw new StartError(
      `${JSON.stringify(directory)} holds a log in the store ${found}, but ${wanted} is asked for: leave --store and ATLAS_STORE out to keep using that log, or choose another directory`,
    )
  }
  return storageOf(directory, found ?? wanted ?? DEFAULT_STORE, found !== null)
}

/** Like `storageFor`, but requires an existing log and creates nothing. Throws StartError. */
export async function existingStorage(directory: string, flag: string): Promise<NodeStorage> {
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
 * Creates a directory and its parents one by one, because Node's recursive mkdir loops forever on a file system where
 * mkdir fails with ENOENT, such as /proc. Rejects with the system error, which is EEXIST if the path is a file. Safe to
 * call concurrently for the same directories.
 */
async function makeDirectory(path: string): Promise<void> {
  if (await tryMakeDirectory(path)) return
  await makeDirectory(dirname(path))
  if (!(await tryMakeDirectory(path))) throw Object.assign(new Error(`cannot create ${path}`), { code: 'ENOENT' })
}

/** Creates the directory unless it exists. Returns false if its parent is missing. */
async function tryMakeDirectory(path: string): Promise<boolean> {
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
