// Nodes in this process that serve the admin handler on real sockets, and the commands that call them.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { createStateMachine, MemoryNetwork, memoryStorage, RaftNode, type RaftNodeOptions } from 'helios-raft'
import { adminHandler } from 'helios-raft/admin'
import { onTestFinished } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { type CommandName, helios } from '../../unit/cli/helios.js'

export const TOKEN = '4f9c2a7be1d04c55a3e86b7f0d12c9aa'
/** Long enough that a busy machine causes no election. */
const TIMINGS = { electionTimeoutMs: 2_000, heartbeatIntervalMs: 50 }

const createCounter = () =>
  createStateMachine({ initialState: { count: 0 }, apply: (state, by: number) => (state.count += by) })

/** Returns the address of a server that is closed after the test. */
export async function serve(listener: ((...args: Parameters<RequestListener>) => unknown) | Server): Promise<string> {
  const server = typeof listener === 'function' ? createServer(listener) : listener
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

export function fileWith(content: string | Uint8Array): string {
  const file = join(tempDirectory('admin-'), 'file')
  writeFileSync(file, content)
  return file
}

export function command(endpoints: readonly string[], name: CommandName, ...args: string[]) {
  return helios(name, ...args, '--endpoints', endpoints.join(), '--token-file', fileWith(TOKEN))
}

export function post(endpoint: string, route: string, body: unknown = {}, init: RequestInit = {}): Promise<Response> {
  const headers = { Authorization: `Bearer ${TOKEN}`, 'Content-Type': 'application/json' }
  return fetch(`http://${endpoint}/${route}`, { method: 'POST', headers, body: JSON.stringify(body), ...init })
}

export async function answerOf(response: Promise<Response>): Promise<Record<string, any>> {
  const resolved = await response
  return { http: resolved.status, ...((await resolved.json()) as object) }
}

export class ServedNodes {
  readonly network = new MemoryNetwork()
  readonly nodes: Record<string, RaftNode<any, any>> = {}
  readonly endpoints: Record<string, string> = {}
  /** The warnings of all nodes. */
  readonly warnings: Record<string, unknown>[] = []

  /** Starts a cluster whose first member leads. */
  static async of(ids: string, optionsOf: (id: string) => Partial<RaftNodeOptions<any, any, any>> = () => ({})) {
    const served = new ServedNodes()
    const bootstrap = [...ids].map((id) => ({ id, address: id }))
    const nodes = await Promise.all(bootstrap.map(({ id }) => served.start(id, { bootstrap, ...optionsOf(id) })))
    await Promise.all(nodes.map((node) => node.ready()))
    await nodes.find((node) => node.isLeader)!.transferLeadership(ids[0])
    await Promise.all(nodes.map((node) => node.waitFor(({ ready, leader }) => ready && leader?.id === ids[0])))
    return served
  }

  async start(id: string, options: Partial<RaftNodeOptions<any, any, any>> = {}): Promise<RaftNode<any, any>> {
    const warn = (fields: object, message: string) => void this.warnings.push({ ...fields, message })
    const node = new RaftNode({
      id,
      stateMachine: createCounter(),
      transport: this.network.transport(id),
      logger: { debug() {}, info() {}, warn, error: warn },
      ...memoryStorage(),
      ...TIMINGS,
      ...options,
    })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    this.nodes[id] = node
    this.endpoints[id] = await serve(adminHandler(node, { token: TOKEN }))
    await node.start()
    return node
  }

  /** Runs a command with the endpoints of all nodes. */
  run(name: CommandName, ...args: string[]) {
    return command(Object.values(this.endpoints), name, ...args)
  }

  /** The members according to the first node, as `a:voter b:learner`. */
  get members(): string {
    const { members } = Object.values(this.nodes)[0]!.status().configuration
    return members.map(({ id, suffrage }) => `${id}:${suffrage}`).join(' ')
  }
}
