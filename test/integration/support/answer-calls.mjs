// The child side of a NodeProcess: handles IPC calls from the parent process.

/**
 * Serves the parent's calls, and exits when the parent disconnects.
 * @param handlers - keyed by call type; each returns a promise
 */
export function answerCalls(handlers) {
  process.on('message', ({ call, type, ...args }) => {
    const answer = (message) => process.connected && process.send({ call, ...message })
    handlers[type](args).then(
      (value) => answer({ value }),
      ({ code = 'ERROR', message, outcome }) => answer({ error: { code, message, outcome } }),
    )
  })
  process.on('disconnect', () => process.exit(1))
}
