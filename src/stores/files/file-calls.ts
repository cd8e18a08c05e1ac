// The file system calls that the log and the snapshots make. They run on our own threads where there are any, because in
// libuv's thread pool each would queue behind the application's password hashes, compression and DNS lookups.
import fs from 'node:fs'
import { isMainThread } from 'node:worker_threads'
import { FILE_THREADS } from './file-threads.js'

/** The options of `stat` and `fstat`. An inode number may not fit in a `number`. */
export const EXACT: { readonly bigint: true } = { bigint: true }

type Stats = Pick<fs.BigIntStats, 'size' | 'mtimeMs' | 'ino'>

/** The supported functions of `node:fs`, by their synchronous signatures. */
interface Calls {
  open(path: string, flags: number | string, mode: number): number
  close(fd: number): void
  fstat(fd: number, options: typeof EXACT): Stats
  stat(path: string, options: typeof EXACT): Stats
  statfs(path: string): Pick<fs.StatsFs, 'type' | 'blocks' | 'bavail' | 'bsize'>
  fsync(fd: number): void
  fdatasync(fd: number): void
  ftruncate(fd: number, sizeBytes: number): void
  futimes(fd: number, accessed: number, modified: number): void
  readdir(path: string): string[]
  rename(from: string, to: string): void
  unlink(path: string): void
}

/** Calls a function of `node:fs`. Rejects with the system's error. */
export function fileCall<Name extends keyof Calls>(
  name: Name,
  ...values: Parameters<Calls[Name]>
): Promise<ReturnType<Calls[Name]>> {
  // When a worker thread exits, it closes the descriptors that it has opened and not closed itself.
  const needsLibuv = !isMainThread && (name === 'open' || name === 'close')
  return FILE_THREADS.run((thread, done) => {
    if (thread === null) (fs[name] as (...all: unknown[]) => void)(...values, done)
    else thread.call(name, values, done)
  }, needsLibuv)
}

/** Writes `bytes` at `position`, and resolves to the number written, which may be lower. */
export function writeSome(fd: number, bytes: Uint8Array, position: number): Promise<number> {
  return FILE_THREADS.run((thread, done) => {
    if (thread === null) fs.write(fd, bytes, 0, bytes.length, position, done)
    else thread.write(fd, bytes, position, done)
  })
}

/** Reads into `bytes` from `position`, and resolves to the number read, which may be lower. */
export function readSome(fd: number, bytes: Uint8Array, position: number): Promise<number> {
  return FILE_THREADS.run((thread, done) => {
    if (thread === null) fs.read(fd, bytes, 0, bytes.length, position, done)
    else thread.read(fd, bytes, position, done)
  })
}
