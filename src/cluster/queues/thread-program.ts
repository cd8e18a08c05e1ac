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

/** A message from a job's worker thread. `cloneError` replaces a value that couldn't be copied out of the thread. */
export type FromThread =
  | { readonly type: 'ready' }
  | { readonly type: 'progress'; readonly token: number; readonly value?: unknown; readonly cloneError?: string }
  | { readonly type: 'done'; readonly result?: unknown; readonly cloneError?: string }
  /** `error` is a copy of the parts of the thrown value that `failureOf` reads. */
  | { readonly type: 'failed' | 'uncaught'; readonly error: unknown }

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

/** How many errors of a chain of causes leave the thread. More than a failure lists. */
const MAX_COPIED_ERRORS = 32

export const THREAD_PROGRAM: string = `
import('node:worker_threads').then(async ({ parentPort: port, workerData: { url, aborted } }) => {
  const attempt = (read) => { try { return read() } catch {} }
  const isObject = (value) => Object(value) === value
  // Structured cloning would drop an error's code, and fail on a function anywhere in it.
  const copyOf = (thrown) => {
    const copies = new Map()
    const add = (value) => {
      if (!isObject(value)) return typeof value === 'symbol' ? String(value) : value
      if (!copies.has(value) && copies.size < ${MAX_COPIED_ERRORS}) copies.set(value, {})
      return copies.get(value)
    }
    const root = add(thrown)
    const isPlain = attempt(() => [Object.prototype, null].includes(Object.getPrototypeOf(thrown)))
    for (const [value, copy] of copies) {
      const own = value !== thrown ? [] : isPlain ? attempt(() => Object.keys(value)) ?? [] : ['stack', 'retry']
      for (const key of [...own, 'name', 'message', 'code']) {
        const field = attempt(() => value[key])
        if (field !== undefined && !isObject(field)) copy[key] = add(field)
      }
      copy.cause = add(attempt(() => value.cause))
      copy.errors ??= attempt(() => (Array.isArray(value.errors) ? Array.from(value.errors.slice(0, ${MAX_COPIED_ERRORS}), add) : undefined))
    }
    if (isObject(thrown) && !root.message) {
      const text = attempt(() => String(thrown))
      if (text !== '[object Object]') root.message = text
    }
    return root
  }
  const fail = (error) => port.postMessage({ type: 'failed', error: copyOf(error) })
  let isReady = false
  process.on('uncaughtException', (thrown) => {
    // The module handles these errors itself.
    if (process.listenerCount('uncaughtException') > 1) return
    const error = copyOf(thrown)
    const note = 'Uncaught in its thread, so it may belong to an earlier job'
    if (!isReady) port.postMessage({ type: 'uncaught', error })
    else if (!isObject(error)) port.postMessage({ type: 'uncaught', error: { message: String(error), stack: note } })
    else if (typeof error.stack !== 'string') port.postMessage({ type: 'uncaught', error: { ...error, note } })
    else port.postMessage({ type: 'uncaught', error: Object.assign(error, { stack: note + ':\\n' + error.stack }) })
    process.exit(1)
  })
  // A thread doesn't inherit module hooks. So if the program runs under tsx, that same tsx is registered here.
  const isTypeScript = /\\.[cm]?tsx?$/.test(new URL(url).pathname)
  const registerTsx = async () => {
    const loader = [...process.execArgv, ...(process.env.NODE_OPTIONS ?? '').split(' ')]
      .map((word) => word.replace(/^--[\\w-]+=/, ''))
      .find((word) => /^tsx($|\\/)|[\\\\/]tsx[\\\\/]dist[\\\\/]/.test(word))
    if (loader === undefined) return
    const { createRequire } = await import('node:module')
    const { resolve } = await import('node:path')
    const load = createRequire(loader.startsWith('file:') ? loader : resolve(loader))
    // On Node.js 20, the CommonJS build of tsx/esm/api can't find its hooks, so the ES module is imported.
    const { pathToFileURL } = await import('node:url')
    const manifest = load.resolve('tsx/package.json')
    const api = await import(new URL(load(manifest).exports['./esm/api'].import.default, pathToFileURL(manifest)))
    load('tsx/cjs/api').register()
    api.register()
  }
  const send = (message, values) => {
    try {
      port.postMessage({ ...message, ...values })
    } catch (error) {
      port.postMessage({ ...message, cloneError: String(error?.message) })
    }
  }
  let work
  let tsxError
  try {
    globalThis[Symbol.for('helios-raft/job thread')] = true
    // Node.js may be able to load the module without tsx.
    if (isTypeScript) await registerTsx().catch((error) => (tsxError = error))
    const loaded = await import(url)
    work = loaded.default?.default ?? loaded.default
    if (typeof work !== 'function') throw new Error('its default export is not a function: export default async (job) => { ... }')
  } catch (error) {
    if (!isTypeScript || attempt(() => error.code) !== 'ERR_UNKNOWN_FILE_EXTENSION') return fail(error)
    const advice = tsxError ? 'update tsx' : 'start the program with tsx'
    return fail(new Error(error.message + ': ' + advice + ', or name the compiled module', { cause: tsxError }))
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
  // Let a rejection that the module left unhandled fail the load, rather than the first job.
  await new Promise((resolve) => setImmediate(resolve))
  isReady = true
  port.postMessage({ type: 'ready' })
})
`
