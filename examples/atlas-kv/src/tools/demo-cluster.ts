// The demo's Atlas KV cluster: its processes, a connection to each, and their statuses. Waits by polling INFO, like any
// other client.
import { setTimeout as wait } from 'node:timers/promises'
import { dial } from '../net/outbound.js'
import type { LocalCluster, LocalNode } from './local-cluster.js'
import { nodeFlags } from './local-cluster.js'
import { NodeProcess } from './node-process.js'
import type { Reply } from '../resp/resp-client.js'
import { RespClient } from '../resp/resp-client.js'

const POLL_MS = 25
/** Number of recent output lines kept to show on failure. */
const KEPT_LINES = 40
type Info = ReadonlyMap<string, string>

export class DemoCluster {
  readonly nodes: readonly LocalNode[]
  readonly directory: string
  readonly #cluster: LocalCluster
  readonly #failure = Promise.withResolvers<never>()
  /** Rejects if a node exits unexpectedly; never resolves. */
  readonly failure: Promise<never> = this.#failure.promise
  readonly #processes = new Map<string, NodeProcess>()
  readonly #clients = new Map<string, RespClient>()
  readonly #lines: string[] = []
  readonly #expected = new Set<NodeProcess>()

  constructor(cluster: LocalCluster) {
    this.nodes = cluster.nodes
    this.directory = cluster.directory
    this.#cluster = cluster
    // Avoid an unhandled rejection while the demo isn't racing against this promise.
    this.failure.catch(() => {})
  }

  start(id: string): void {
    const spec = this.nodes.find((node) => node.id === id)
    if (spec === undefined) throw new Error(`there is no node ${id}`)
    const process = new NodeProcess({
      args: nodeFlags(spec, this.#cluster),
      onLine: (line) => {
        this.#lines.push(`${id} | ${line}`)
        if (this.#lines.length > KEPT_LINES) this.#lines.shift()
      },
    })
    this.#processes.set(id, process)
    void process.exited.then(({ code, signal }) => {
      this.#clients.get(id)?.close()
      this.#clients.delete(id)
      if (!this.#expected.has(process)) {
        this.#failure.reject(new Error(`${id} ended by itself (${signal ?? `status ${code}`})`))
      }
    })
  }

  async kill(id: string): Promise<void> {
    const process = this.#processes.get(id)
    if (process === undefined) return
    this.#expected.add(process)
    await process.kill()
  }

  /** Sends a command to one node. Rejects if the connection is lost; the next call reconnects. */
  async call(id: string, ...args: readonly string[]): Promise<Reply> {
    const client = await this.#client(id)
    try {
      return await client.call(...args)
    } catch (error) {
      if (this.#clients.get(id) === client) this.#clients.delete(id)
      throw error
    }
  }

  /** Waits until all nodes report the same leader and are in contact with it. */
  async agreedLeader(): Promise<string> {
    const infos = await this.#poll((all) => {
      const leaders = new Set(all.map((info) => info.get('raft_leader')))
      return leaders.size === 1 && !leaders.has('') && all.every((info) => info.get('raft_quorum_ok') === '1')
    })
    return infos[0]?.get('raft_leader') ?? ''
  }

  /** Waits until all nodes have committed and applied the same entries. Returns a row for each node. */
  async settled(): Promise<readonly (readonly string[])[]> {
    const infos = await this.#poll((all) => {
      const positions = all.flatMap((info) => [
        info.get('raft_commit_index'),
        info.get('raft_last_applied'),
        info.get('raft_last_log_index'),
      ])
      return new Set(positions).size === 1
    })
    const columns = ['raft_node_id', 'raft_state', 'raft_term', 'raft_commit_index', 'raft_last_applied', 'raft_leader']
    return infos.map((info) => columns.map((column) => info.get(column) ?? ''))
  }

  lastLines(): readonly string[] {
    return this.#lines
  }

  async end(): Promise<void> {
    for (const process of this.#processes.values()) this.#expected.add(process)
    for (const client of this.#clients.values()) client.close()
    await Promise.all([...this.#processes.values()].map((process) => process.end()))
  }

  async #poll(isDone: (infos: readonly Info[]) => boolean): Promise<readonly Info[]> {
    for (;;) {
      const infos = await Promise.all(this.nodes.map((node) => this.#info(node.id)))
      const present = infos.filter((info) => info !== null)
      if (present.length === infos.length && isDone(present)) return present
      await wait(POLL_MS)
    }
  }

  /** Returns the node's INFO raft fields, or null if it is unreachable. */
  async #info(id: string): Promise<Info | null> {
    try {
      const reply = await this.call(id, 'INFO', 'raft')
      if (typeof reply !== 'string') {
        // Before the node listens, a socket can get the node's port, connect to itself, and echo every request.
        this.#clients.get(id)?.close()
        this.#clients.delete(id)
        return null
      }
      const lines = reply.split('\r\n').map((line) => line.split(':', 2) as [string, string])
      return new Map(lines.filter((line) => line.length === 2))
    } catch {
      return null
    }
  }

  async #client(id: string): Promise<RespClient> {
    const known = this.#clients.get(id)
    if (known !== undefined) return known
    const port = this.nodes.find((node) => node.id === id)?.resp ?? 0
    const { security } = this.#cluster
    const trust = security === null ? null : { ca: security.authority, namesNodes: true, takesPlain: false }
    const client = await RespClient.over(dial(trust, { address: { host: '127.0.0.1', port }, id }))
    if (security !== null) await client.call('AUTH', security.password)
    this.#clients.set(id, client)
    return client
  }
}
