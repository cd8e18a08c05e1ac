// Allocates ports for nodes that restart. The ports are below the ephemeral range; otherwise an outgoing connection
// could take the port of a node while it is down.
import { once } from 'node:events'
import { createServer, type Server } from 'node:net'

const [MIN_PORT, MAX_PORT] = [10_240, 32_000] as const

/** Returns `count` free ports. All are bound at the same time, which guarantees that they are distinct. */
export async function freeStaticPorts(host: string, count: number): Promise<readonly number[]> {
  const taken = new Map<number, Server>()
  while (taken.size < count) {
    const port = MIN_PORT + Math.floor(Math.random() * (MAX_PORT - MIN_PORT))
    if (taken.has(port)) continue
    const server = createServer()
    try {
      server.listen(port, host)
      await once(server, 'listening')
      taken.set(port, server)
    } catch {
      // The port is in use.
    }
  }
  await Promise.all([...taken.values()].map((server) => new Promise((resolve) => server.close(resolve))))
  return [...taken.keys()]
}
