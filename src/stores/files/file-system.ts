// What kind of file system a directory is on, as far as it matters to a log: whether it survives a reboot, and what it
// can make durable. Linux reports the kind as a number; elsewhere it isn't known.
import { statfs } from 'node:fs/promises'
import { syncDirectory } from './directory.js'

/** Type of a file system in memory. */
export const TMPFS = 0x01021994
const RAMFS = 0x858458f6

/**
 * File systems whose kernel code syncs each write to a file that was opened with O_DSYNC: ext2 to ext4, XFS, Btrfs, F2FS,
 * ZFS, NFS, overlayfs, tmpfs. Others, such as FUSE, 9p and SMB, leave it to a server that may know nothing of the flag.
 */
const SYNCED: ReadonlySet<number> = new Set([
  ...[0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x2fc12fc1, 0x6969, 0x794c7630, TMPFS],
])

/** Whether a write is durable when it returns, if its file was opened with O_DSYNC. */
export async function syncsWrites(directory: string): Promise<boolean> {
  return process.platform !== 'linux' || SYNCED.has(await typeOf(directory))
}

/** What an operator should know about the location of the log, each warning with a remedy. */
export async function warningsAbout(directory: string): Promise<readonly string[]> {
  const type = await typeOf(directory)
  if (type === TMPFS || type === RAMFS) {
    const text = `The log in '${directory}' is stored in memory (${type === TMPFS ? 'tmpfs' : 'ramfs'}): a reboot deletes it`
    return [`${text}, and with it what this node promised the others. Give it a directory on a disk.`]
  }
  if (await syncDirectory(directory)) return []
  const text = `The file system of '${directory}' can't sync a directory: a power cut may lose the newest file of the log`
  return [`${text}, and the node would refuse to start on the rest. Give it a directory on a disk of this machine.`]
}

/** 0 where it isn't known. */
async function typeOf(directory: string): Promise<number> {
  if (process.platform !== 'linux') return 0
  return (await statfs(directory).catch(() => null))?.type ?? 0
}
