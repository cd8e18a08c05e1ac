// The handlers that the programs of a NodeProcess have in common. It imports no library, because some programs load
// another release.

/** Returns the handler `listen`, and a function that returns the transport that it has created. */
export function listening(Transport) {
  let transport
  async function listen(options) {
    transport = new Transport({ listen: options.listen })
    return await transport.listen()
  }
  return { listen, transportOf: () => transport }
}

/**
 * Returns the handler `open` for a SessionClient, and `sessionFor`, which returns the session for one of its writes.
 * @param nodeOf - returns the running node
 */
export function clientSessions(nodeOf) {
  const sessions = new Map()
  async function open({ id, openedAt, timeoutMs }) {
    const session = await nodeOf().openSession(openedAt === 0 ? { id, timeoutMs } : { id, openedAt, timeoutMs })
    sessions.set(id, session)
    return session.openedAt
  }
  function sessionFor(id, sequence) {
    const session = sessions.get(id)
    session.acknowledge(Math.min(session.lastSequence, sequence - 1))
    return session
  }
  return { open, sessionFor }
}
