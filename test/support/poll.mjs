// Polling in real time, for tests of processes and sockets that don't signal when they are ready. It is JavaScript
// because programs that Node.js runs directly use it too; poll.d.mts documents the options.

// Bound on load, so that a deadline still passes in a test that fakes the clock.
const now = performance.now.bind(performance)

/** Calls `check` until it returns a truthy value, and resolves with that value. */
export async function poll(check, options = {}) {
  const { timeoutMs = Infinity, intervalMs = 10, pause = sleep, retryOnError = true } = options
  const deadline = now() + timeoutMs
  for (;;) {
    let cause
    try {
      const found = await check()
      if (found) return found
    } catch (error) {
      if (!retryOnError) throw error
      cause = error
    }
    if (now() > deadline) {
      const { description = String(check) } = options
      const text = typeof description === 'function' ? description() : description
      throw new Error(`timed out after ${timeoutMs} ms waiting for: ${text}`, { cause })
    }
    await pause(intervalMs)
  }
}

function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms))
}
