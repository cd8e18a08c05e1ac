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
  /** Shared flag, set to 1 right before the job function is called. */
  readonly started: Int32Array
  /** The loader of the tsx to register. A thread doesn't inherit module hooks. */
  readonly tsx: string | undefined
  /** Why the module has just failed to load without tsx. */
  readonly nativeError: string | undefined
}

/**
 * Progress throttle: at most `messages` per `ms`, with the latest value sent afterwards. A tight loop would otherwise
 * send more than the main event loop can read.
 */
const PROGRESS = { messages: 20, ms: 100 }

/** How many errors of a chain of causes leave the thread. More than a failure lists. */
const MAX_COPIED_ERRORS = 32

export const THREAD_PROGRAM: string = `
import('node:worker_threads').then(async ({ parentPort: port, workerData: { url, aborted, started, tsx, nativeError } }) => {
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
      const own = value !== thrown ? [] : ['stack', 'retry', ...(isPlain ? ['status', 'statusCode'] : [])]
      for (const key of [...own, 'name', 'message', 'code']) {
        const field = attempt(() => value[key])
        if (field !== undefined && !isObject(field)) copy[key] = add(field)
      }
      // A message may be an array, as in the validation errors of NestJS.
      const message = attempt(() => (isObject(value.message) ? String(value.message) : undefined))
      if (message !== undefined && message !== '[object Object]') copy.message = message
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
  let runCount = 0
  let uncaught
  const withNote = (error) => {
    const note = 'Uncaught in its thread, so it may belong to an earlier job'
    if (!isObject(error)) return { message: String(error), stack: note }
    if (typeof error.stack !== 'string' && !error.message) return { ...error, stack: note }
    const stack = error.stack ?? [error.name, error.code, error.message].filter(Boolean).join(': ')
    return Object.assign(error, { stack: note + ':\\n' + stack })
  }
  const reportUncaught = (code) => {
    // If a listener has kept the thread alive for further jobs, the exit may have another reason.
    const isLatest = uncaught.runCount === runCount
    const error = copyOf(isLatest ? uncaught.thrown : { message: 'its thread ended with exit code ' + code, cause: uncaught.thrown })
    port.postMessage({ type: 'uncaught', error: isReady ? withNote(error) : error })
  }
  // An uncaughtException listener would change whether the thread ends: Sentry, ts-node and node:domain defer to it.
  process.on('uncaughtExceptionMonitor', (thrown) => {
    uncaught = { thrown, runCount }
    // After the module's own exit listeners, because the report terminates the thread.
    process.off('exit', reportUncaught).on('exit', reportUncaught)
  })
  const registerTsx = async (loader) => {
    const { createRequire } = await import('node:module')
    const { resolve } = await import('node:path')
    const load = createRequire(loader.startsWith('file:') ? loader : resolve(loader))
    load('tsx/cjs/api').register()
    load('tsx/esm/api').register()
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
    if (tsx !== undefined) await registerTsx(tsx).catch((error) => (tsxError = error))
    const loaded = await import(url)
    work = loaded.default?.default ?? loaded.default
    if (typeof work !== 'function') throw new Error('its default export is not a function: export default async (job) => { ... }')
  } catch (error) {
    const copy = copyOf(error)
    if (copy?.code === 'ERR_UNKNOWN_FILE_EXTENSION' && /"\\.[cm]?tsx?"/.test(copy.message)) {
      const advice = tsx === undefined ? 'start the program with tsx' : 'update tsx'
      return fail(new Error(copy.message + ': ' + advice + ', or name the compiled module', { cause: tsxError }))
    }
    // Either error may be the one that the user has to fix.
    const isNativeRelevant = nativeError !== undefined && !nativeError.startsWith('Unknown file extension')
    if (isNativeRelevant && copy?.message && copy.message !== nativeError) copy.message += ' (without tsx: ' + nativeError + ')'
    return port.postMessage({ type: 'failed', error: copy })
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
    // In a microtask, so that a result is sent before a process.nextTick callback of the job can end the thread.
    await undefined
    runCount += 1
    Atomics.store(started, 0, 1)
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
