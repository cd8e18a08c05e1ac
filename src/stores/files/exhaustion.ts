// What a machine may lack for a moment: descriptors, memory, space, inodes. A process that serves many clients runs out
// of files while they come, and has them again when they leave. Opening a file changes nothing, so it is retried; a
// write or a sync never is (H78).
import { statfsSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { dirname } from 'node:path'
import { hasCode } from '../../values.js'
import { DESCRIPTOR_RESERVE, lacksDescriptors } from './descriptor-reserve.js'

const RETRY_MS = 20
/** How long an open waits for a descriptor. A node with a disk that slow hands over its leadership meanwhile. */
const PATIENCE_MS = 10_000
/**
 * Inodes count as exhausted if fewer than this are free while this many bytes still are. A start that fails has removed
 * its first files again.
 */
const FEW_INODES = 16
const SOME_BYTES = 1024 * 1024

/** For a process that has too many open files. */
export const RAISE_LIMIT = 'Raise the limit of open files (ulimit -n) or find out what holds them'

/** Whether something failed because descriptors, memory or space ran out. */
export function isExhaustion(error: unknown): boolean {
  return lacksDescriptors(error) || hasCode(error, 'ENOMEM', 'ERR_MEMORY_ALLOCATION_FAILED', 'ENOSPC', 'EDQUOT')
}

/** What has run out, and what to do about it; null if the system's error doesn't reveal that, or already says it. */
export function shortageAdvice(error: unknown): string | null {
  if (hasCode(error, 'EMFILE')) return RAISE_LIMIT
  if (hasCode(error, 'ENFILE'))
    return 'The whole machine has too many open files: raise its limit (sysctl fs.file-max) or find out what holds them'
  if (hasCode(error, 'EDQUOT'))
    return 'The quota of this user, for space or for the number of files, is used up: raise it'
  if (!hasCode(error, 'ENOSPC')) return null
  // Only a call that makes a file has a path.
  const { path } = error as { path?: unknown }
  return typeof path === 'string' ? inodeAdvice(dirname(path)) : null
}

/** The system says "no space left" for inodes too, and `df` then shows a disk that is nearly empty. Null if there are enough. */
export function inodeAdvice(directory: string): string | null {
  try {
    const { files, ffree, bavail, bsize } = statfsSync(directory)
    // A file system that makes inodes when it needs them counts none, or none free once its space is gone.
    if (files === 0 || ffree >= FEW_INODES || bavail * bsize < SOME_BYTES) return null
    const state = `${ffree} of its ${files} inodes are free (df -i), although ${Math.floor((bavail * bsize) / 1e6)} MB are`
    return `The file system takes no more files: ${state}. Remove files there, however small`
  } catch {
    return null
  }
}

/** Opens something, as soon as there is a descriptor for it. Rejects as `open` does when there is none for ten seconds. */
export async function retryOnExhaustion<T>(
  work: () => Promise<T>,
  isLacking: (error: unknown) => boolean = lacksDescriptors,
): Promise<T> {
  const endsAt = performance.now() + PATIENCE_MS
  for (;;) {
    try {
      return await work()
    } catch (error) {
      if (!isLacking(error) || performance.now() >= endsAt) throw error
    }
    DESCRIPTOR_RESERVE.giveUp()
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
  }
}

/** Rejects as `open` does when the process can't open `directory` this many times at once. */
export async function needDescriptors(directory: string, count: number): Promise<void> {
  const held: FileHandle[] = []
  try {
    while (held.length < count) held.push(await open(directory, 'r'))
  } finally {
    await Promise.all(held.map((handle) => handle.close()))
  }
}
