// Preloaded into each node process before the unmodified server. Injects the faults that would need privileges from
// outside the process: a wall-clock offset, a full disk, and redirected peer connections. The monotonic clock is
// untouched, because setting a machine's clock doesn't affect it.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import workerThreads, { isMainThread } from 'node:worker_threads'
import { INITIAL_FAULTS_VARIABLE, type InitialFaults, type ControlMessage } from './control-messages.js'

const initialFaults = JSON.parse(
  process.env[INITIAL_FAULTS_VARIABLE] ?? '{"offsetMs":0,"detours":{},"forgetsMs":0}',
) as InitialFaults
let offsetMs = initialFaults.offsetMs
let isFull = false

if (isMainThread) {
  process.on('message', (message: ControlMessage) => {
    if (message.chaos === 'clock') offsetMs = message.offsetMs
    if (message.chaos === 'disk') isFull = message.isFull
    if (message.chaos === 'crash') crash()
  })
}

const RealDate = Date
const now = (): number => RealDate.now() + offsetMs
globalThis.Date = new Proxy(RealDate, {
  get: (target, name, receiver) => (name === 'now' ? now : (Reflect.get(target, name, receiver) as unknown)),
  construct: (target, args, newTarget) =>
    Reflect.construct(target, args.length === 0 ? [now()] : args, newTarget) as object,
  apply: () => new RealDate(now()).toString(),
})

type Connect = (...args: unknown[]) => Socket
const prototype = Socket.prototype as unknown as { connect: Connect }
const connect = prototype.connect
prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
  const [first, ...others] = args
  // Node's built-in modules pass a single array of arguments, marked as already normalized.
  if (Array.isArray(first)) {
    first[0] = redirected(first[0])
    return connect.call(this, first, ...others)
  }
  return connect.call(this, redirected(first), ...others)
}

function redirected(target: unknown): unknown {
  if (typeof target === 'number') return initialFaults.detours[target] ?? target
  const { port } = (target ?? {}) as { readonly port?: unknown }
  const other = initialFaults.detours[Number(port)]
  return other === undefined ? target : { ...(target as object), port: other }
}

type Callback = (error: NodeJS.ErrnoException | null, bytes?: number) => void
type Write = (...args: unknown[]) => unknown
const write = fs.write as unknown as Write
const open = fs.open as unknown as Write
/** The descriptors of the log's segments, which are the only files that are opened with numeric flags. */
const segments = new Set<unknown>()
Object.assign(fs, {
  open: (...args: unknown[]): unknown => {
    const done = args.pop() as Callback
    return open(...args, (error: NodeJS.ErrnoException | null, descriptor?: number) => {
      if (typeof args[1] === 'number') segments.add(descriptor)
      else segments.delete(descriptor)
      done(error, descriptor)
    })
  },
  write: (...args: unknown[]): unknown => {
    const done = args.at(-1) as Callback
    if (isFull) return setImmediate(() => done(noSpace()))
    if (initialFaults.forgetsMs > 0 && segments.has(args[0])) remember(args)
    return write(...args)
  },
})
// Without threads of its own, the log makes its calls on this thread's `node:fs`.
Object.assign(workerThreads, { Worker: undefined })
syncBuiltinESMExports()

/** The file contents that a write replaced. `atMs` is the time of the write on the monotonic clock. */
interface Overwritten {
  readonly atMs: number
  readonly descriptor: number
  readonly position: number
  readonly bytes: Uint8Array
}

const overwritten: Overwritten[] = []

function remember([descriptor, , , length, position]: readonly unknown[]): void {
  const bytes = new Uint8Array(Number(length))
  const place = { descriptor: Number(descriptor), position: Number(position) }
  fs.readSync(place.descriptor, bytes, 0, bytes.length, place.position)
  overwritten.push({ ...place, bytes, atMs: performance.now() })
  while ((overwritten[0]?.atMs ?? Number.POSITIVE_INFINITY) < performance.now() - initialFaults.forgetsMs) {
    overwritten.shift()
  }
}

/** Simulates a power failure on a disk that had only cached its most recent writes. */
function crash(): void {
  for (const { descriptor, position, bytes } of overwritten.reverse()) {
    try {
      fs.writeSync(descriptor, bytes, 0, bytes.length, position)
    } catch {
      // The file has been closed, so its writes are kept.
    }
  }
  process.kill(process.pid, 'SIGKILL')
}

// The FileHandle class isn't exported, so get its prototype from an instance.
const file = await fs.promises.open(process.execPath)
const files = Object.getPrototypeOf(file) as { write: Write }
await file.close()
const writeFile = files.write
files.write = async function (this: unknown, ...args: unknown[]): Promise<unknown> {
  if (isFull) throw noSpace()
  return await writeFile.apply(this, args)
}

function noSpace(): NodeJS.ErrnoException {
  return Object.assign(new Error('ENOSPC: no space left on device, write'), {
    code: 'ENOSPC',
    errno: -28,
    syscall: 'write',
  })
}
