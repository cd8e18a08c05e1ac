// Simulates network partitions. Peers reach each node through a TCP relay. A cut link silently drops traffic without
// closing the connection, like a failed switch.
import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'

interface RelayedConnection {
  readonly to: string
  /** Id of the dialing node, detected from its handshake. */
  from: string | null
  readonly sockets: readonly [near: Socket, far: Socket]
}

export class Links {
  readonly #ids: readonly string[]
  readonly #servers: Server[] = []
  readonly #connections = new Set<RelayedConnection>()
  #cutOff: string | null = null

  constructor(ids: readonly string[]) {
    this.#ids = ids
  }

  /**
   * Starts a relay for the node that listens at `address`. Resolves with the relay's address, which peers should dial.
   */
  async add(id: string, address: string): Promise<string> {
    const port = Number(address.slice(address.lastIndexOf(':') + 1))
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ port, host: '127.0.0.1', noDelay: true })
      this.#join({ to: id, from: null, sockets: [near, far] })
    })
    this.#servers.push(server)
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    const bound = server.address()
    return `127.0.0.1:${typeof bound === 'object' ? bound?.port : 0}`
  }

  /** Drops all traffic to and from the node. */
  cut(id: string): void {
    this.#cutOff = id
  }

  /** Ends the partition: closes the connections that were cut, and lets new ones through. */
  heal(): void {
    const held = [...this.#connections].filter((wire) => this.#isCut(wire))
    this.#cutOff = null
    for (const { sockets } of held) for (const socket of sockets) socket.destroy()
  }

  close(): void {
    for (const server of this.#servers) server.close()
    for (const { sockets } of this.#connections) for (const socket of sockets) socket.destroy()
  }

  #join(wire: RelayedConnection): void {
    const [near, far] = wire.sockets
    this.#connections.add(wire)
    near.on('data', (bytes) => {
      wire.from ??= this.#ids.find((id) => bytes.includes(id)) ?? null
      if (!this.#isCut(wire)) far.write(bytes)
    })
    far.on('data', (bytes) => {
      if (!this.#isCut(wire)) near.write(bytes)
    })
    for (const socket of wire.sockets) {
      socket.on('error', () => {})
      socket.on('close', () => {
        this.#connections.delete(wire)
        // Don't propagate the close across a cut link.
        if (this.#isCut(wire)) return
        for (const each of wire.sockets) each.destroy()
      })
    }
  }

  #isCut({ from, to }: RelayedConnection): boolean {
    return this.#cutOff !== null && (from === this.#cutOff || to === this.#cutOff)
  }
}
