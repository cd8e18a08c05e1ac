// Hides from the library what differs between machines and would change the counts: time, the file system, and paths.
// These functions change the whole process permanently, so only the measuring process calls them.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { callbackify } from 'node:util'

const EXT4 = 0xef53
const VOLUME = { type: EXT4, bsize: 4_096, frsize: 4_096, blocks: 2e8, bfree: 1e8, bavail: 1e8 } as const

/** LevelDB's scrubber and compactor run on real timers, so a slower machine would count more of their work. */
export function disableRealTimers(): void {
  const { setTimeout } = globalThis
  const never = (): NodeJS.Timeout => setTimeout(() => {}, 2 ** 31 - 1).unref()
  Object.assign(globalThis, { setTimeout: never, setInterval: never })
}

/** A store renews its directory's lock before a write if the last renewal is too old. */
export function stopRealClocks(): void {
  const monotonicMs = performance.now()
  const wallMs = Date.now()
  performance.now = () => monotonicMs
  Date.now = () => wallMs
}

/** The stores choose their system calls by the type of the file system, and the sizes of their files by its space. */
export function reportFixedVolume(): void {
  const statfs = async (): Promise<typeof VOLUME> => VOLUME
  Object.assign(fs.promises, { statfs })
  Object.assign(fs, { statfs: callbackify(statfs) })
  syncBuiltinESMExports()
}

/** Returns a path to `directory` that is the same on every Linux machine. Joining a longer path allocates more. */
export function enterByFixedPath(directory: string): string {
  process.chdir(directory)
  return '/proc/self/cwd'
}
