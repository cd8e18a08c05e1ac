// The program of a worker thread: it loads the job module and runs one job at a time. It is a string rather than a file
// so that bundlers can't drop it, and it works both as an ES module and as a script, because a thread inherits that
// mode from its parent.

export type ToThread =
  | {
      readonly type: 'run'
      readonly id: string
      readonly data: unknown
      readonly attempt: number
      readonly token: number
    }
  | { readonly type: 'abort'; readonly token: number; readonly code: unknown; readonly message: string }

interface ThrownInThread {
  readonly message: string
  readonly stack?: string
  readonly retry?: boolean
}

/** A message from a job's worker thread. `cloneError` replaces a value that couldn't be copied out of the thread. */
export type FromThread =
  | { readonly type: 'ready' }
  | { readonly type: 'progress'; readonly token: number; readonly value?: unknown; readonly cloneError?: string }
  | { readonly type: 'done'; readonly result?: unknown; readonly cloneError?: string }
  | { readonly type: 'failed'; readonly error: ThrownInThread }

export interface ThreadData {
  readonly url: string
  /** Shared flag, set to 1 when the run's signal aborts. Needed because a CPU-bound thread doesn't read messages. */
  readonly aborted: Int32Array
}

/**
 * Progress throttle: at most `messages` per `ms`, with the latest value sent afterwards. A tight loop would otherwise
 * send more than the main event loop can read.
 */
const PROGRESS = { messages: 20, ms: 100 }

export const THREAD_PROGRAM: string = `
import('node:worker_threads').then(async ({ parentPort: port, workerData: { url, aborted } }) => {
  const fail = (error) => {
    const { message = String(error), stack, retry } = Object(error)
    port.postMessage({ type: 'failed', error: { message: String(message), stack: String(stack ?? ''), retry: retry !== false } })
  }
  const send = (message, values) => {
    try {
      port.postMessage({ ...message, ...values })
    } catch (error) {
      port.postMessage({ ...message, cloneError: String(error?.message) })
    }
  }
  let work
  try {
    globalThis[Symbol.for('helios-raft/job thread')] = true
    const loaded = await import(url)
    work = loaded.default?.default ?? loaded.default
    if (typeof work !== 'function') throw new Error('its default export is not a function: export default async (job) => { ... }')
  } catch (error) {
    return fail(error)
  }
  let current = null
  const run = async ({ id, data, attempt, token }) => {
    const controller = new AbortController()
    const { signal } = controller
    const own = (current = { token, controller })
    const ask = (name) => {
      if (current === own && Atomics.load(aborted, 0) === 1 && !own.isAsked) {
        own.isAsked = true
        controller.abort(new Error('the job is aborted'))
      }
      return Reflect.get(AbortSignal.prototype, name, signal)
    }
    const throwIfAborted = () => { if (ask('aborted')) throw ask('reason') }
    Object.defineProperties(signal, { aborted: { get: () => ask('aborted') }, throwIfAborted: { value: throwIfAborted } })
    let [since, count, latest, timer] = [0, 0]
    const progress = (value) => {
      const now = performance.now()
      if (now - since >= ${PROGRESS.ms}) [since, count] = [now, 0]
      latest = value
      if (count++ >= ${PROGRESS.messages}) return void (timer ??= setTimeout(() => ((timer = undefined), progress(latest)), ${PROGRESS.ms}))
      timer = void clearTimeout(timer)
      send({ type: 'progress', token }, { value })
    }
    let result
    try {
      result = await work({ id, data, attempt, token, signal, progress })
    } catch (error) {
      return fail(error)
    } finally {
      current = null
    }
    send({ type: 'done' }, { result })
  }
  port.on('message', (told) => {
    if (told.type === 'run') run(told)
    else if (told.token === current?.token) current.controller.abort(Object.assign(new Error(told.message), { code: told.code }))
  })
  port.postMessage({ type: 'ready' })
})
`
