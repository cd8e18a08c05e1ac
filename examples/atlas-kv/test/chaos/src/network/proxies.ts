// Partitions and slow links without network privileges: each connection between two nodes goes through a per-link
// proxy. The proxy holds blocked data until the link heals, as TCP retransmission would, and the sender sees no error.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import type { Member } from '../cluster/member.js'
import type { LinkFault, Link, Network, NodeAttachment } from './network.js'

const HOST = '127.0.0.1'

export class Proxies implements Network {
  readonly #servers: Server[] = []
  readonly #sockets = new Set<Socket>()
  /** For each dialing node, a map from target port to proxy port. */
  readonly #redirects = new Map<string, Record<number, number>>()
  readonly #faults = new Set<LinkFault>()
  /** Callbacks waiting for a cut link to heal. */
  readonly #waiting = new Set<() => void>()

  static async open(members: readonly Member[]): Promise<Proxies> {
    const proxies = new Proxies()
    for (const from of members) {
      const others = members.filter(({ id }) => id !== from.id)
      for (const to of others) {
        for (const port of [to.raft, to.resp, to.http]) await proxies.#listen({ from: from.id, to: to.id }, port)
      }
    }
    return proxies
  }

  place(id: string): NodeAttachment {
    return { runner: [], detours: this.#redirects.get(id) ?? {} }
  }

  async injectFault(disturbance: LinkFault): Promise<() => Promise<void>> {
    this.#faults.add(disturbance)
    return async () => {
      this.#faults.delete(disturbance)
      for (const wake of this.#waiting) wake()
      this.#waiting.clear()
    }
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))))
  }

  async #listen(link: Link, target: number): Promise<void> {
    const server = createServer({ allowHalfOpen: true }, (socket) => void this.#join(link, socket, target))
    this.#servers.push(server)
    server.listen(0, HOST)
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo
    this.#redirects.set(link.from, { ...this.#redirects.get(link.from), [target]: port })
  }

  async #join(link: Link, near: Socket, target: number): Promise<void> {
    this.#watch(near)
    await this.#waitForLink(link)
    if (near.destroyed) return
    const far = connect({ host: HOST, port: target, allowHalfOpen: true })
    this.#watch(far)
    const back = { from: link.to, to: link.from }
    await Promise.all([this.#forward(link, near, far), this.#forward(back, far, near)])
  }

  #watch(socket: Socket): void {
    this.#sockets.add(socket)
    socket.setNoDelay(true)
    socket.on('error', () => {})
    socket.once('close', () => this.#sockets.delete(socket))
  }

  /** Forwards data until the source closes. The close or error must also cross the link, so it is delayed like data. */
  async #forward(link: Link, source: Socket, sink: Socket): Promise<void> {
    try {
      for await (const piece of source) {
        await this.#waitForLink(link)
        await new Promise((resolve) => sink.write(piece as Buffer, resolve))
      }
      await this.#waitForLink(link)
      sink.end()
    } catch {
      await this.#waitForLink(link)
      sink.destroy()
    }
  }

  async #waitForLink(link: Link): Promise<void> {
    const delayMs = Math.max(0, ...this.#on(link).map((each) => each.delayMs))
    if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs))
    while (this.#on(link).some(({ isCut }) => isCut)) await new Promise<void>((resolve) => this.#waiting.add(resolve))
  }

  #on({ from, to }: Link): readonly LinkFault[] {
    return [...this.#faults].filter(({ links }) => links.some((link) => link.from === from && link.to === to))
  }
}
