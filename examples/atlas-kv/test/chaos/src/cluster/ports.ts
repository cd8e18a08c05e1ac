// Ports for nodes that end and come back. They lie below those that systems give to outgoing connections, or one of these could have
// the port of a node that is down.
import { once } from 'node:events'
import { createServer, type Server } from 'node:net'

const [LEAST, MOST] = [10_240, 32_000] as const

/** They are all held open at the same time, so that they differ. */
export async function quietPorts(host: string, count: number): Promise<readonly number[]> {
  const taken = new Map<number, Server>()
  while (taken.size < count) {
    const port = LEAST + Math.floor(Math.random() * (MOST - LEAST))
    if (taken.has(port)) continue
    const server = createServer()
    try {
      server.listen(port, host)
      await once(server, 'listening')
      taken.set(port, server)
    } catch {
      // Somebody has it.
    }
  }
  await Promise.all([...taken.values()].map((server) => new Promise((resolve) => server.close(resolve))))
  return [...taken.keys()]
}
