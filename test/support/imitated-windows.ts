// Imitates what Windows does to files, on any system, until the current test ends.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
// Load the real platform's binary before another platform is imitated.
import 'level'
import { onTestFinished, vi } from 'vitest'
import { OwnerSocket } from '../../src/stores/files/owner-socket.js'
import { withoutFileThreads } from './without-file-threads.js'

type FileFunction = (...values: unknown[]) => unknown
export type FileCall = 'open' | 'rename' | 'unlink' | 'rm' | 'readFile' | 'writeFile' | 'copyFile'

interface HoldOptions {
  /** How many calls are refused. @defaultValue 1 */
  readonly times?: number
  readonly code?: string
  readonly onRefusal?: () => void
}

/** Sets `process.platform`, and restores it and all spies after the test. */
export function imitatePlatform(platform: NodeJS.Platform): void {
  vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  // Elsewhere, the lock's named pipe would be a socket file in the working directory.
  vi.spyOn(OwnerSocket.prototype, 'listen').mockResolvedValue()
  withoutFileThreads()
  onTestFinished(() => {
    vi.restoreAllMocks()
    syncBuiltinESMExports()
  })
}

/** Makes the sync of a directory's FileHandle fail. Call `imitatePlatform` first. */
export function refuseDirectorySyncs(): void {
  const { open } = fs.promises
  vi.spyOn(fs.promises, 'open').mockImplementation(async (...values) => {
    const handle = await open(...values)
    const error = Object.assign(new Error('EPERM: operation not permitted, fsync'), { code: 'EPERM', syscall: 'fsync' })
    if ((await handle.stat()).isDirectory()) handle.sync = () => Promise.reject(error)
    return handle
  })
  syncBuiltinESMExports()
}

/** Refuses all three forms of a function of `node:fs` for matching paths. Call `imitatePlatform` first. */
export function holdFile(call: FileCall, pattern: RegExp, options: HoldOptions = {}): { readonly refusals: number } {
  const { times = 1, code = 'EBUSY' } = options
  const syscall = call.endsWith('File') ? 'open' : call
  const hold = { refusals: 0 }
  const intercept = (owner: object, name: string, fail: (error: Error, values: unknown[]) => unknown): void => {
    const functions = owner as Record<string, FileFunction>
    const original = functions[name]!
    vi.spyOn(functions, name).mockImplementation((...values) => {
      const path = values.find((value) => typeof value === 'string' && pattern.test(value))
      if (path === undefined || hold.refusals >= times) return original(...values)
      hold.refusals += 1
      options.onRefusal?.()
      return fail(Object.assign(new Error(`${code}: ${syscall}`), { code, syscall, path }), values)
    })
  }
  intercept(fs, call, (error, values) => setImmediate(values.at(-1) as FileFunction, error))
  intercept(fs.promises, call, (error) => Promise.reject(error))
  intercept(fs, `${call}Sync`, (error) => {
    throw error
  })
  syncBuiltinESMExports()
  return hold
}

/** Fails the first write or sync of the file at `path` with the code of a held file. Call `imitatePlatform` first. */
export function refuseOnce(syscall: 'write' | 'fsync', path: string): void {
  const functions = fs as unknown as Record<typeof syscall, FileFunction>
  const original = functions[syscall]
  const spy = vi.spyOn(functions, syscall).mockImplementation((...values) => {
    const isThatFile = fs.fstatSync(values[0] as number).ino === fs.statSync(path, { throwIfNoEntry: false })?.ino
    if (!isThatFile) return original(...values)
    spy.mockRestore()
    const error = Object.assign(new Error(`EBUSY: ${syscall}`), { code: 'EBUSY', syscall })
    return setImmediate(values.at(-1) as FileFunction, error)
  })
}

/** Stops `performance.now`, and returns a function that advances it by `stepMs`. Call `imitatePlatform` first. */
export function steppedTime(stepMs: number): () => void {
  let now = Math.ceil(performance.now())
  vi.spyOn(performance, 'now').mockImplementation(() => now)
  return () => {
    now += stepMs
  }
}
