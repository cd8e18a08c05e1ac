// The bootstrap record in the data directory: the initial member list, or the fact that the node joined an existing
// cluster. Once it exists, membership comes from the log and changing the peer flags has no effect on it.
import { readFileSync } from 'node:fs'
import { open, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { StartError } from '../config/usage-error.js'
import type { Peer } from '../config/values.js'
import { isFileInUse, retryWhileInUse, syncDirectory } from '../node/files.js'
import { reasonOf } from '../node/start-error.js'

/** Name of the bootstrap record in the data directory. */
export const BOOTSTRAP_FILE = 'founding.json'
const OWNER_ONLY = 0o600

/** The initial members, including this node; null for a node that joined an existing cluster. */
export type BootstrapRecord = readonly Peer[] | null

/**
 * Reads the bootstrap record. Returns undefined if the file is missing or empty. Throws StartError if it is unreadable.
 */
export function readBootstrapRecord(dataDirectory: string): BootstrapRecord | undefined {
  const path = join(dataDirectory, BOOTSTRAP_FILE)
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : undefined
    // Other problems with the directory are reported when it is created.
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
    throw unreadable(path, error)
  }
  // A power failure can leave the file empty or zero-filled. The log still shows whether the node was in a cluster.
  if (text.replaceAll('\0', '').trim() === '') return undefined
  try {
    const { founders } = JSON.parse(text) as { readonly founders?: unknown }
    if (founders === null) return null
    if (Array.isArray(founders) && founders.every(isPeer)) return founders
  } catch (error) {
    throw unreadable(path, error)
  }
  throw unreadable(path, undefined)
}

/** Atomically and durably replaces the bootstrap record. */
export async function writeBootstrapRecord(dataDirectory: string, founders: BootstrapRecord): Promise<void> {
  const path = join(dataDirectory, BOOTSTRAP_FILE)
  const file = await retryWhileInUse(() => open(`${path}.tmp`, 'w', OWNER_ONLY))
  try {
    await file.writeFile(`${JSON.stringify({ founders })}\n`)
    await file.sync()
  } finally {
    await file.close()
  }
  await retryWhileInUse(() => rename(`${path}.tmp`, path))
  await syncDirectory(dataDirectory)
}

function isPeer(value: unknown): value is Peer {
  if (typeof value !== 'object' || value === null) return false
  const { id, address } = value as Partial<Record<keyof Peer, unknown>>
  return typeof id === 'string' && typeof address === 'string'
}

function unreadable(path: string, cause: unknown): StartError {
  if (isFileInUse(cause)) return new StartError(`cannot read ${JSON.stringify(path)}: ${reasonOf(cause)}`, { cause })
  return new StartError(
    `cannot read ${JSON.stringify(path)}, which records how this node entered its cluster: remove it, and start with the flags of the first start`,
    { cause },
  )
}
