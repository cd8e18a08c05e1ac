// A worker thread that makes one synchronous file system call at a time. Requests and data pass through shared memory,
// because a message would cost half as much again as a call through libuv's thread pool.
import { Worker } from 'node:worker_threads'
import { immediately } from '../../base/timers.js'

/** Maximum bytes per read or write. A larger one is short, as POSIX allows, so no copy blocks the event loop. */
export const MAX_TRANSFER_BYTES: number = 4 * 1024 * 1024
/** The shared memory holds the kind of request, four numeric arguments, and then data or a call as JSON. */
const ARGUMENTS_OFFSET = 8
const DATA_OFFSET = 64
/** V8 copies to and from shared memory ten times faster if source and target are equally aligned. */
const WORD_BYTES = 8
const WRITE = 1
const READ = 2
const OTHER = 3

/** A string rather than a file, so that bundlers can't drop it. It works both as an ES module and as a script. */
const PROGRAM = `
Promise.all([import('node:fs'), import('node:worker_threads')]).then(([fs, { parentPort, workerData: memory }]) => {
  const kind = new Int32Array(memory, 0, 1)
  const numbers = new Float64Array(memory, ${ARGUMENTS_OFFSET}, 4)
  const data = new Uint8Array(memory, ${DATA_OFFSET})
  const run = (request) => {
    if (request === ${WRITE}) return fs.writeSync(numbers[0], data, numbers[3], numbers[1], numbers[2])
    if (request === ${READ}) return fs.readSync(numbers[0], data, numbers[3], numbers[1], numbers[2])
    const [name, ...values] = JSON.parse(new TextDecoder().decode(data.slice(0, numbers[1])))
    const value = fs[name + 'Sync'](...values)
    return { value: typeof value === 'object' && !Array.isArray(value) ? { ...value } : value }
  }
  for (;;) {
    Atomics.wait(kind, 0, 0)
    const request = Atomics.exchange(kind, 0, 0)
    if (request === 0) continue
    let reply
    try {
      reply = run(request)
    } catch ({ message, code, errno, syscall, path }) {
      reply = { error: { message, code, errno, syscall, path } }
    }
    parentPort.postMessage(reply)
  }
})
`

type Reply = number | { readonly value?: unknown; readonly error?: { readonly message: string } }

/** Receives the outcome of a call, like a callback of `node:fs`. */
export type Done<T> = (error: Error | null, value: T) => void

interface FileThreadOwner {
  /** Called when a call has finished, just before its callback. */
  onIdle(thread: FileThread): void
  /** Called once if the thread fails to start or ends by itself. */
  onFailed(thread: FileThread, error: Error): void
}

export class FileThread {
  readonly #memory = new SharedArrayBuffer(DATA_OFFSET + WORD_BYTES + MAX_TRANSFER_BYTES)
  readonly #kind = new Int32Array(this.#memory, 0, 1)
  readonly #numbers = new Float64Array(this.#memory, ARGUMENTS_OFFSET, 4)
  readonly #data = new Uint8Array(this.#memory, DATA_OFFSET)
  readonly #worker: Worker
  readonly #owner: FileThreadOwner
  #done: Done<never> | null = null
  /** Where the read in progress delivers its data. */
  #target: Uint8Array | null = null
  #isEnded = false
  /** Whether a reply was delivered in this iteration of the event loop. */
  #hasReplied = false

  /** @throws if this process may not start threads */
  constructor(owner: FileThreadOwner) {
    this.#owner = owner
    this.#worker = new Worker(PROGRAM, {
      eval: true,
      workerData: this.#memory,
      // Don't load the application's preloaded modules, such as its monitoring agent.
      env: {},
      execArgv: [],
      // Don't pipe into the application's streams: a pipe's listener would make their errors fatal in `console.log`.
      stdout: true,
      stderr: true,
      // The descriptors belong to the stores, and must outlive the thread.
      trackUnmanagedFds: false,
      resourceLimits: { maxYoungGenerationSizeMb: 1, codeRangeSizeMb: 8 },
    })
    this.#worker.on('message', (reply: Reply) => this.#onMessage(reply))
    this.#worker.on('error', (error: Error) => this.#onFailed(error))
    this.#worker.on('exit', (code) => this.#onFailed(new Error(`the thread exited with code ${code}`)))
    this.#worker.unref()
  }

  write(fd: number, bytes: Uint8Array, position: number, done: Done<number>): void {
    const part = bytes.length > MAX_TRANSFER_BYTES ? bytes.subarray(0, MAX_TRANSFER_BYTES) : bytes
    this.#data.set(part, part.byteOffset % WORD_BYTES)
    this.#setArguments(fd, part, position)
    this.#request(WRITE, done)
  }

  read(fd: number, bytes: Uint8Array, position: number, done: Done<number>): void {
    this.#target = bytes
    this.#setArguments(fd, bytes, position)
    this.#request(READ, done)
  }

  /** Calls the synchronous variant of a function of `node:fs`. An object in the result loses its methods. */
  call<T>(name: string, values: readonly unknown[], done: Done<T>): void {
    const json = new TextEncoder().encode(JSON.stringify([name, ...values]))
    this.#data.set(json)
    this.#numbers[1] = json.length
    this.#request(OTHER, done)
  }

  /** Ends the thread. A call in progress fails. */
  async end(): Promise<void> {
    this.#isEnded = true
    await this.#worker.terminate()
  }

  #setArguments(fd: number, { length, byteOffset }: Uint8Array, position: number): void {
    this.#numbers[0] = fd
    this.#numbers[1] = Math.min(length, MAX_TRANSFER_BYTES)
    this.#numbers[2] = position
    this.#numbers[3] = byteOffset % WORD_BYTES
  }

  #request(kind: number, done: Done<never>): void {
    this.#done = done
    // Like any other I/O, a call keeps the process alive.
    this.#worker.ref()
    Atomics.store(this.#kind, 0, kind)
    Atomics.notify(this.#kind, 0)
  }

  /**
   * Delivers at most one reply per iteration of the event loop. Node drains up to 1,000 messages of a port without
   * running timers or sockets, so a chain of quick calls would hold up heartbeats (H16).
   */
  #onMessage(reply: Reply): void {
    if (this.#hasReplied) return immediately?.(() => this.#onReply(reply))
    this.#hasReplied = true
    immediately?.(this.#allowReply)
    this.#onReply(reply)
  }

  readonly #allowReply = (): void => {
    this.#hasReplied = false
  }

  #onReply(reply: Reply): void {
    const done = this.#done as Done<unknown> | null
    if (done === null) return
    const start = this.#numbers[3] as number
    if (typeof reply === 'number') this.#target?.set(this.#data.subarray(start, start + reply))
    this.#done = null
    this.#target = null
    if (!this.#isEnded) {
      this.#worker.unref()
      this.#owner.onIdle(this)
    }
    if (typeof reply === 'number') done(null, reply)
    else if (reply.error === undefined) done(null, reply.value)
    else done(Object.assign(new Error(reply.error.message), reply.error), undefined)
  }

  #onFailed(error: Error): void {
    const done = this.#done as Done<unknown> | null
    this.#done = null
    if (!this.#isEnded) this.#owner.onFailed(this, error)
    this.#isEnded = true
    done?.(error, undefined)
  }
}
