// Two concurrent requests of an application that keeps their names in an AsyncLocalStorage.
import { AsyncLocalStorage } from 'node:async_hooks'
import { afterAll } from 'vitest'

export const request = new AsyncLocalStorage<string>()

/** Call in each test file: while the storage is enabled, it slows down every promise in the process. */
export function useRequests(): void {
  afterAll(() => request.disable())
}

/** The result of `inTwoRequests` if each request's function ran, and only in that request's context. */
export const OWN_CONTEXTS = [['first'], ['second']]

/** Starts `call` in two requests, and returns the contexts in which each one's `record` was called. */
export function inTwoRequests(call: (record: () => undefined) => Promise<unknown>): Promise<unknown[][]> {
  return Promise.all(
    ['first', 'second'].map(async (name) => {
      const seen = new Set<unknown>()
      await request.run(name, () => call(() => void seen.add(request.getStore())))
      return [...seen]
    }),
  )
}
