// Detects the properties of a directory's file system that matter to a log: whether it survives a reboot, and what it
// can make durable. The file system type is known only on Linux.
import { statfs } from 'node:fs/promises'
import { blockBytesOf } from './block-size.js'
import { syncDirectory } from './directory.js'

/** The `statfs` type of tmpfs, an in-memory file system. */
export const TMPFS = 0x01021994
const RAMFS = 0x858458f6
const NFS = 0x6969

/**
 * File systems that answer `fstat` from memory, even while they are frozen or their device hangs: ext2 to ext4, XFS,
 * Btrfs, overlayfs, tmpfs.
 */
const NON_BLOCKING_FSTAT: readonly number[] = [0xef53, 0x58465342, 0x9123683e, 0x794c7630, TMPFS]

/** File systems that only one machine uses: those above, F2FS and ZFS. */
const LOCAL: readonly number[] = [...NON_BLOCKING_FSTAT, 0xf2f52010, 0x2fc12fc1]

/**
 * File systems whose kernel driver honours O_DSYNC. Others, such as FUSE, 9p and SMB, leave it to a server that may
 * ignore the flag.
 */
const SYNCED: ReadonlySet<number> = new Set([...LOCAL, NFS])

/** Returns whether the directory is known to be on a file system that no other machine changes. */
export async function isLocal(directory: string): Promise<boolean> {
  return LOCAL.includes(await typeOf(directory))
}

/** Returns whether `fstat` of an open file in this directory is known never to wait for the disk. */
export async function hasNonBlockingFstat(directory: string): Promise<boolean> {
  return NON_BLOCKING_FSTAT.includes(await typeOf(directory))
}

/** Returns whether O_DSYNC makes writes durable in this directory. */
export async function syncsWrites(directory: string): Promise<boolean> {
  return process.platform !== 'linux' || SYNCED.has(await typeOf(directory))
}

/** Returns warnings for the operator about the log's location, each with a remedy. */
export async function warningsAbout(directory: string): Promise<readonly string[]> {
  const type = await typeOf(directory)
  if (type === TMPFS || type === RAMFS) {
    const text = `The log in '${directory}' is stored in memory (${type === TMPFS ? 'tmpfs' : 'ramfs'}): a reboot deletes it`
    return [`${text}, including this node's votes and acknowledged entries. Give it a directory on a disk.`]
  }
  const warnings: string[] = []
  if (Number.isNaN(await statfs(directory).then(blockBytesOf, () => 0))) {
    warnings.push(
      `This Node.js can't measure the space of '${directory}', so there is no disk reserve. Use 24.16 or later.`,
    )
  }
  if (await syncDirectory(directory)) return warnings
  const text = `The file system of '${directory}' can't sync a directory: a power cut may lose the newest file of the log`
  const advice = 'Give it a directory on a disk of this machine.'
  return [...warnings, `${text}, and the node would refuse to start on the rest. ${advice}`]
}

/** Returns the `statfs` type of the directory's file system, or 0 if unknown. */
async function typeOf(directory: string): Promise<number> {
  if (process.platform !== 'linux') return 0
  return (await statfs(directory).catch(() => null))?.type ?? 0
}
