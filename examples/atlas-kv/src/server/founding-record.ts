// How this node entered its cluster, stored next to its data: the bootstrap member list, or the fact that it joined.
// From then on the log knows the members, and different peers on the command line change nothing.
import { readFileSync } from 'node:fs'
import { open, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { StartError } from '../config/usage-error.js'
import type { Peer } from '../config/values.js'

/** In the data directory. */
export const FOUNDING_FILE = 'founding.json'
const OWNER_ONLY = 0o600

/** The founders, this node among them; null for a node that joined. */
export type Founding = readonly Peer[] | null

/** Undefined before the node was in a cluster, and for a file without content. Throws StartError for one that can't be read. */
export function readFounding(dataDirectory: string): Founding | undefined {
  const path = join(dataDirectory, FOUNDING_FILE)
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : undefined
    // Any other problem of the directory is reported when it is made.
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
    throw unreadable(path, error)
  }
  // A power cut may leave the file empty or full of zeros. If the node was in a cluster, its log says so.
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

/** Replaces the record as a whole, durably. */
export async function writeFounding(dataDirectory: string, founders: Founding): Promise<void> {
  const path = join(dataDirectory, FOUNDING_FILE)
  const file = await open(`${path}.tmp`, 'w', OWNER_ONLY)
  try {
    await file.writeFile(`${JSON.stringify({ founders })}\n`)
    await file.sync()
  } finally {
    await file.close()
  }
  await rename(`${path}.tmp`, path)
  await syncNames(dataDirectory)
}

/** Makes what was renamed in a directory durable. Windows can't open one, and keeps its renames by itself. */
export async function syncNames(directory: string): Promise<void> {
  if (process.platform === 'win32') return
  const names = await open(directory, 'r')
  try {
    await names.sync()
  } finally {
    await names.close()
  }
}

function isPeer(value: unknown): value is Peer {
  if (typeof value !== 'object' || value === null) return false
  const { id, address } = value as Partial<Record<keyof Peer, unknown>>
  return typeof id === 'string' && typeof address === 'string'
}

function unreadable(path: string, cause: unknown): StartError {
  return new StartError(
    `cannot read ${JSON.stringify(path)}, which tells how this node came into its cluster: remove it, and start with the flags of the first start`,
    { cause },
  )
}
