// Removes the machine-local lock markers (machine.ts) that killed processes left for directories that are gone. A
// marker only saves the next owner a few seconds of waiting, so nothing here can affect the lock's safety, and every
// failure is ignored.
import { lstatSync, readlinkSync } from 'node:fs'
import { readdir, stat, unlink } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { hasCode } from '../../base/values.js'

/**
 * Age at which a lock marker is removed even though its directory can't be checked, in ms. That applies to markers
 * without a header, or from another container. A running owner rewrites its marker every second.
 */
export const UNCHECKED_MARKER_MS: number = 24 * 60 * 60 * 1_000
/** Maximum size of a lock marker's header, in bytes, so that the heartbeats after it fit in `MAX_MARKER_BYTES`. */
const MAX_HEADER_BYTES = 2048

/** The first line of a lock marker file. */
interface Header {
  readonly directory?: unknown
  readonly namespaces?: unknown
  readonly pid?: unknown
}

interface Inspection {
  /** Returns a lock marker's text; '' unless it is a small file owned by the current user. */
  read(path: string): string
  isRunning(pid: number): boolean
}

/** Returns the file name of the lock marker for the directory with this device and inode. */
export function markerName({ dev, ino }: { readonly dev: bigint; readonly ino: bigint }): string {
  return `${markerPrefix()}${dev}-${ino}`
}

/** Returns the first line of a lock marker, which lets a later process check whether the directory still exists. */
export function markerHeader(directory: string): string {
  const line = `${JSON.stringify({ directory, namespaces: ownNamespaces(), pid: process.pid })}\n`
  return Buffer.byteLength(line) <= MAX_HEADER_BYTES ? line : ''
}

/** Removes this user's stale markers from `folder`. Never rejects. */
export async function removeStaleMarkers(folder: string, inspection: Inspection): Promise<void> {
  const pattern = new RegExp(`^${markerPrefix()}\\d+-\\d+$`)
  const namespaces = ownNamespaces()
  for (const name of await readdir(folder).catch(() => [])) {
    if (pattern.test(name)) await removeIfStale(join(folder, name), namespaces, inspection).catch(() => undefined)
  }
}

async function removeIfStale(path: string, namespaces: string, inspection: Inspection): Promise<void> {
  const text = inspection.read(path)
  const header = JSON.parse(text.slice(0, text.indexOf('\n'))) as Header
  const { directory, pid } = header
  // Remove only files that are recognizably lock markers. The first line of a marker without a header
  // is a heartbeat, which also holds the process id.
  if (typeof pid !== 'number' || !text.includes('"beat":')) return
  if (pid === process.pid || inspection.isRunning(pid)) return
  // Check the directory only for a marker from this container, because paths and process ids differ between containers.
  const isStale =
    typeof directory === 'string' && header.namespaces === namespaces
      ? await isGone(directory, basename(path))
      : Date.now() - lstatSync(path).mtimeMs >= UNCHECKED_MARKER_MS
  // Reread the marker before deleting it, because a new directory with the same inode may have claimed it in the
  // meantime.
  if (isStale && inspection.read(path) === text) await unlink(path)
}

/** Whether the directory that a lock marker belongs to no longer exists at its path. */
async function isGone(directory: string, name: string): Promise<boolean> {
  try {
    return markerName(await stat(directory, { bigint: true })) !== name
  } catch (error) {
    return hasCode(error, 'ENOENT', 'ENOTDIR')
  }
}

function markerPrefix(): string {
  return `helios-raft-${process.getuid?.() ?? 'user'}-`
}

/** Identifies this process's mount and process id namespaces; '' on a system without them. */
function ownNamespaces(): string {
  try {
    return `${readlinkSync('/proc/self/ns/mnt')} ${readlinkSync('/proc/self/ns/pid')}`
  } catch {
    return ''
  }
}
