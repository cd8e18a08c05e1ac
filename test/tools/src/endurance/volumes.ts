// Volumes of a limited size. They are mounted in a private mount namespace, so that they disappear with the run,
// however it ends.
import { execFile, spawnSync } from 'node:child_process'
import { mkdir, rm, statfs, truncate, writeFile } from 'node:fs/promises'
import { promisify } from 'node:util'

const execute = promisify(execFile)
/** Arguments of `unshare`. The first need root. In a user namespace, only tmpfs can be mounted. */
const NAMESPACES = [['--mount'], ['--user', '--map-root-user', '--mount']] as const

type FileSystem = 'ext4' | 'tmpfs'

/** Returns the arguments with which `unshare` lets a program mount a volume; null if this machine allows none. */
export function findNamespace(directory: string): readonly string[] | null {
  const probe = ['mount', '-t', 'tmpfs', 'tmpfs', directory]
  return NAMESPACES.find((flags) => spawnSync('unshare', [...flags, ...probe]).status === 0) ?? null
}

/** Mounts a new volume at `path`: an ext4 image, whose fsync reaches the disk, or else a tmpfs. */
export async function mountVolume(path: string, sizeBytes: number): Promise<FileSystem> {
  const image = `${path}.img`
  await mkdir(path)
  await writeFile(image, '')
  await truncate(image, sizeBytes)
  try {
    await execute('mkfs.ext4', ['-q', '-m', '0', '-b', '4096', '-i', '65536', image])
    await execute('mount', ['-o', 'loop', image, path])
    return 'ext4'
  } catch {
    await rm(image)
    await execute('mount', ['-t', 'tmpfs', '-o', `size=${sizeBytes}`, 'tmpfs', path])
    return 'tmpfs'
  }
}

export async function spaceOf(path: string): Promise<{ readonly usedBytes: number; readonly freeBytes: number }> {
  const { blocks, bfree, bavail, bsize } = await statfs(path)
  return { usedBytes: (blocks - bfree) * bsize, freeBytes: bavail * bsize }
}
