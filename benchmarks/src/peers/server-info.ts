// Queries a Redis-compatible server with INFO, to find out whether it is ready and which node is the leader.
import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as wait } from 'node:timers/promises'

const POLL_MS = 25
const TIMEOUT_MS = 30_000

/** Resolves with the section's fields, or null if the server is unreachable or returns none. */
export async function serverInfo(port: number, section: string): Promise<ReadonlyMap<string, string> | null> {
  const socket = connect({ port, host: '127.0.0.1' })
  try {
    await once(socket, 'connect')
    socket.end(`INFO ${section}\r\n`)
    let text = ''
    for await (const chunk of socket) text += String(chunk)
    const fields = text.split('\r\n').flatMap((line) => {
      const colon = line.indexOf(':')
      return colon < 0 ? [] : [[line.slice(0, colon), line.slice(colon + 1)] as const]
    })
    return fields.length === 0 ? null : new Map(fields)
  } catch {
    return null
  } finally {
    socket.destroy()
  }
}

/** Polls until the result is not null. `check` runs before each attempt, and throws to abort the wait. */
export async function pollUntil<T>(what: string, poll: () => Promise<T | null>, check: () => void): Promise<T> {
  for (const end = performance.now() + TIMEOUT_MS; performance.now() < end; await wait(POLL_MS)) {
    check()
    const value = await poll()
    if (value !== null) return value
  }
  throw new Error(`${what} after ${TIMEOUT_MS / 1_000} s`)
}
