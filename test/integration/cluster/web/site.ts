// Three cluster members in this process, each with a web server, and a visitor that sends requests to them round-robin.
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import type { Express } from 'express'
import type { FastifyInstance } from 'fastify'
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { type Cluster, openCluster } from 'helios-raft/cluster'
import { afterAll, beforeAll, onTestFinished } from 'vitest'

const MEMBERS = { a: 'a', b: 'b', c: 'c' }

/** The list is filled before the first test of the file. */
export function threeMembers(): readonly Cluster[] {
  const all: Cluster[] = []
  beforeAll(async () => {
    const network = new MemoryNetwork()
    const node = { logger: consoleLogger('silent') }
    const opened = Object.keys(MEMBERS).map((id) =>
      openCluster({
        id,
        members: MEMBERS,
        storage: memoryStorage(),
        transport: network.transport(id),
        node,
        signals: false,
      }),
    )
    all.push(...(await Promise.all(opened)))
    await Promise.all(all.map((cluster) => cluster.node.ready({ timeoutMs: 60_000 })))
  })
  afterAll(async () => {
    await Promise.all(all.map((cluster) => cluster.close()))
  })
  return all
}

export async function serveExpress(app: Express): Promise<string> {
  const server = app.listen(0, '127.0.0.1')
  onTestFinished(() => void server.close().closeAllConnections())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

export function serveFastify(app: FastifyInstance): Promise<string> {
  onTestFinished(() => app.close())
  return app.listen({ port: 0, host: '127.0.0.1' })
}

export interface Page {
  readonly status: number
  readonly text: string
  readonly headers: Headers
}

/** A client that never discards its cookie, so only the store can expire a session. */
export class Visitor {
  cookie = ''
  readonly #urls: readonly string[]
  #turn = 0

  constructor(urls: readonly string[]) {
    this.#urls = urls
  }

  async open(path: string, headers: Record<string, string> = {}): Promise<Page> {
    const url = this.#urls[this.#turn++ % this.#urls.length]
    const response = await fetch(`${url}${path}`, { headers: { cookie: this.cookie, ...headers } })
    this.cookie = response.headers.getSetCookie()[0]?.split(';')[0] ?? this.cookie
    return { status: response.status, text: await response.text(), headers: response.headers }
  }

  /** Sends these requests sequentially, and returns the response bodies. */
  async read(...paths: readonly string[]): Promise<string[]> {
    const texts: string[] = []
    for (const path of paths) texts.push((await this.open(path)).text)
    return texts
  }

  async statuses(...paths: readonly string[]): Promise<number[]> {
    const statuses: number[] = []
    for (const path of paths) statuses.push((await this.open(path)).status)
    return statuses
  }
}

export const times = <T>(count: number, value: T): T[] => Array.from({ length: count }, () => value)
