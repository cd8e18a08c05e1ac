// Calls a service from a process that isn't a member. It needs only `fetch`, not the library.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

/**
 * Returns `post(path, body, { key, timeoutMs })`, which resolves with the JSON of the first member that answers.
 * `attemptMs` is how long to wait for one member before trying the next.
 */
export function createClient(endpoints, { attemptMs = 3_000 } = {}) {
  const origins = endpoints.map((endpoint) => new URL(endpoint))
  if (origins.length === 0) throw new TypeError('give at least one endpoint')
  let preferred = 0
  return async function post(path, body, { key, timeoutMs = 30_000 } = {}) {
    key ??= randomUUID()
    const headers = new Headers({ 'Content-Type': 'application/json', 'Idempotency-Key': key })
    const request = { method: 'POST', headers, body: JSON.stringify(body) }
    const deadline = AbortSignal.timeout(timeoutMs)
    for (let at = preferred, pauseMs = 50; ; at = (at + 1) % origins.length) {
      const signal = AbortSignal.any([deadline, AbortSignal.timeout(attemptMs)])
      const { status, text, cause } = await attempt(new URL(path, origins[at]), { ...request, signal })
      if (cause === undefined) {
        preferred = at
        if (status < 300) return JSON.parse(text)
        throw Object.assign(new Error(`HTTP ${status}: ${text}`), { status, key })
      }
      await sleep(pauseMs * (0.5 + Math.random())) // so that clients don't all return at the same moment
      pauseMs = Math.min(2 * pauseMs, 1_000)
      if (!deadline.aborted) continue
      throw Object.assign(new Error(`the outcome is unknown: retry with the key ${key}`, { cause }), { key })
    }
  }
}

/** Resolves with the answer, or with the `cause` of a failure that another attempt may not have. */
async function attempt(url, request) {
  try {
    const response = await fetch(url, request)
    const { status } = response
    const text = await response.text()
    const isTemporary = status >= 500 || status === 408 || status === 429
    return isTemporary ? { cause: new Error(`${url} answered HTTP ${status}: ${text}`) } : { status, text }
  } catch (cause) {
    return { cause }
  }
}
