/** Calls `check` until it returns a truthy value, and resolves with that value. Rejects after `timeoutMs`. */
export function poll<T>(
  check: () => T | Promise<T>,
  options?: {
    /** What is awaited, for the timeout error. A function is called at the timeout. Defaults to the source of `check`. */
    readonly description?: string | (() => string)
    /** By default only the test's own timeout applies. */
    readonly timeoutMs?: number
    /** Time between two checks. Defaults to 10. */
    readonly intervalMs?: number
    /** Waits between two checks, instead of `setTimeout`. A rejection ends the polling. */
    readonly pause?: (intervalMs: number) => Promise<unknown>
    /** Whether an error from `check`, such as a refused connection, counts as false. Defaults to true. */
    readonly retryOnError?: boolean
  },
): Promise<Exclude<T, false | null | undefined>>
