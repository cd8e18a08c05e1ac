// Starts, monitors and kills real Atlas KV processes for the integration tests, and makes sure that none is leaked.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { signingKeyOf } from '../../src/access/signing-key.js'
import { NodeClient } from '../../src/net/node-client.js'
import { dial, type Trust } from '../../src/net/outbound.js'
import { RespClient } from '../../src/resp/resp-client.js'
import { fillDirectory } from '../../../../test/support/certificates.js'
import { freePorts } from '../../../../test/support/free-addresses.js'
import { poll } from '../../../../test/support/poll.mjs'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

export { poll }

const EXAMPLE = fileURLToPath(new URL('../../', import.meta.url))

interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

interface ProcessOptions {
  readonly cwd?: string
  readonly env?: NodeJS.ProcessEnv
  /** Command prefix that runs the program in another network namespace. */
  readonly runner?: readonly string[]
}

/** One process of a program in `examples/atlas-kv/bin`. */
export class AtlasProcess {
  readonly child: ChildProcess
  readonly exited: Promise<Exit>
  stdout = ''
  stderr = ''
  #watchers = new Set<() => void>()

  constructor(program: string, args: readonly string[], options: ProcessOptions = {}) {
    if (!existsSync(join(EXAMPLE, 'dist/main.js'))) throw new Error('not built: run `npm run build` first')
    const { HELIOS_RAFT_PEERS: _, ATLAS_STORE: __, ...environment } = process.env
    const [command = '', ...words] = [...(options.runner ?? []), process.execPath, join(EXAMPLE, 'bin', program)]
    this.child = spawn(command, [...words, ...args], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      cwd: options.cwd ?? tmpdir(),
      env: { ...environment, ...options.env },
    })
    this.child.stdout?.on('data', (chunk: Buffer) => {
      this.stdout += chunk.toString()
      this.#wake()
    })
    this.child.stderr?.on('data', (chunk: Buffer) => {
      this.stderr += chunk.toString()
      this.#wake()
    })
    this.exited = this.#ended()
    void this.exited.then(() => this.#wake())
    running.add(this)
  }

  /** Waits until `text` appears on stdout. Rejects if the process exits first. */
  async waitForOutput(text: string | RegExp): Promise<void> {
    const matches = (): boolean => (typeof text === 'string' ? this.stdout.includes(text) : text.test(this.stdout))
    while (!matches()) {
      if (this.child.exitCode !== null || this.child.signalCode !== null) {
        throw new Error(`ended without ${text}:\n${this.stdout}\n${this.stderr}`)
      }
      await new Promise<void>((resolve) => this.#watchers.add(resolve))
    }
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<Exit> {
    this.child.kill(signal)
    const exit = await this.exited
    running.delete(this)
    return exit
  }

  /**
   * Waits for the process to exit and its output to end. Avoids the 'close' event, which also waits for the IPC
   * channel.
   */
  async #ended(): Promise<Exit> {
    const streams = [this.child.stdout, this.child.stderr].map(async (stream) => stream && (await once(stream, 'end')))
    const [code, signal] = (await once(this.child, 'exit')) as [number | null, NodeJS.Signals | null]
    await Promise.all(streams)
    return { code, signal }
  }

  #wake(): void {
    const watchers = [...this.#watchers]
    this.#watchers.clear()
    for (const resolve of watchers) resolve()
  }
}

const running = new Set<AtlasProcess>()

/** Kills all remaining processes. Call it from `afterEach`. */
export async function cleanUp(): Promise<void> {
  await Promise.all([...running].map((process) => process.kill()))
}

export { freePorts }

/** Security settings for up to nine nodes: TLS on every port and a password. */
export interface SecuritySettings {
  /** Certificate directory. Each node's files are NODE.crt and NODE.key. */
  readonly directory: string
  readonly password: string
  readonly ca: string
  /** Whether clients fall back to plain connections if a node has no TLS. @defaultValue false */
  readonly takesPlain?: boolean
}

export async function createSecuritySettings(): Promise<SecuritySettings> {
  const directory = tempDirectory()
  const nodes = Array.from({ length: 9 }, (_, i) => `node-${i + 1}`)
  await fillDirectory({ directory, nodes, days: 1, newKeys: false })
  const password = 'a password for tests'
  writeFileSync(join(directory, 'password'), `${password}\n`, { mode: 0o600 })
  return { directory, password, ca: readFileSync(join(directory, 'ca.crt'), 'utf8') }
}

function flagsOf({ directory }: SecuritySettings, id: string): readonly string[] {
  const files = { 'tls-cert': `${id}.crt`, 'tls-key': `${id}.key`, 'tls-ca': 'ca.crt', 'requirepass-file': 'password' }
  return Object.entries(files).map(([flag, name]) => `--${flag}=${join(directory, name)}`)
}

/** Timings for fast elections. On a busy machine, they can cause a leader change at any time. */
const TIMINGS: readonly string[] = ['--election-timeout=300ms', '--heartbeat-interval=50ms']
/** Timings for tests that need a stable leader, which changes only through a leadership transfer. */
export const STABLE_LEADER_TIMINGS: readonly string[] = ['--election-timeout=4s', '--heartbeat-interval=100ms']

interface AtlasNode {
  readonly id: string
  readonly resp: number
  readonly raft: number
  readonly http: number
}

/** The fields of a node's status that tests use. */
interface AtlasStatus {
  readonly role: string
  readonly suffrage: string
  readonly currentTerm: number
  readonly votedFor: string | null
  readonly commitIndex: number
  readonly lastIndex: number
  readonly leader: { readonly id: string } | null
  readonly explanation: string | null
}

/** A cluster of three restartable nodes in one directory, plus any nodes that join later. */
export class AtlasCluster {
  readonly #nodes: AtlasNode[]
  readonly processes = new Map<string, AtlasProcess>()
  /** Extra environment variables for nodes started from now on, added to the test process's environment. */
  environment: NodeJS.ProcessEnv = {}
  readonly #directory = tempDirectory()
  #extra: readonly string[]
  #security: SecuritySettings | null
  #client: Promise<NodeClient>

  private constructor(nodes: readonly AtlasNode[], extra: readonly string[], security: SecuritySettings | null) {
    this.#nodes = [...nodes]
    this.#extra = extra
    this.#security = security
    this.#client = clientFor(security)
  }

  static async start(extra: readonly string[] = [], security: SecuritySettings | null = null): Promise<AtlasCluster> {
    const cluster = await AtlasCluster.create(extra, security)
    cluster.startAll()
    await cluster.ready()
    return cluster
  }

  /** Creates a cluster of three nodes configured as each other's peers, without starting them. */
  static async create(extra: readonly string[] = [], security: SecuritySettings | null = null): Promise<AtlasCluster> {
    const ports = await freePorts(9)
    const port = (i: number): number => ports[i] ?? 0
    const nodes = [0, 1, 2].map((i) => ({
      id: `node-${i + 1}`,
      resp: port(3 * i),
      raft: port(3 * i + 1),
      http: port(3 * i + 2),
    }))
    return new AtlasCluster(nodes, extra, security)
  }

  /** All of the cluster's nodes, whether or not they are running. */
  get nodes(): readonly AtlasNode[] {
    return this.#nodes
  }

  startAll(): void {
    for (const { id } of this.nodes) this.startNode(id)
  }

  /**
   * Applies the security settings to each node from its next start. If `extra` includes `--insecure`, clients use
   * either TLS or plaintext.
   */
  protect(security: SecuritySettings, extra: readonly string[]): void {
    this.#extra = extra
    this.#security = { ...security, takesPlain: extra.includes('--insecure') }
    this.#client = clientFor(this.#security)
  }

  /** Assigns every node a new Raft port, effective at its next start. */
  async reassignRaftPorts(): Promise<void> {
    const ports = await freePorts(this.#nodes.length)
    this.#nodes.splice(0, ports.length, ...this.#nodes.map((node, at) => ({ ...node, raft: ports[at] ?? 0 })))
  }

  /**
   * Starts a new node and waits until it has joined the cluster.
   * @param member - HTTP or RESP port of a member
   */
  async join(id: string, member: number): Promise<void> {
    const [resp = 0, raft = 0, http = 0] = await freePorts(3)
    this.#nodes.push({ id, resp, raft, http })
    await this.rejoin(id, member)
  }

  /** Restarts a former member on its old ports and waits until it has rejoined. */
  async rejoin(id: string, member: number): Promise<void> {
    await this.startJoining(id, member).waitForOutput('Joined the cluster')
  }

  /** Starts a node with --raft-join, without waiting for it to join. */
  startJoining(id: string, member: number): AtlasProcess {
    return this.#start(id, `--raft-join=127.0.0.1:${member}`)
  }

  startNode(id: string): AtlasProcess {
    const peers = this.nodes.filter((peer) => peer.id !== id).map((peer) => `${peer.id}:127.0.0.1:${peer.raft}`)
    return this.#start(id, `--raft-peers=${peers.join(',')}`)
  }

  #start(id: string, clusterFlag: string): AtlasProcess {
    const node = this.node(id)
    const flags = [
      `--raft-node-id=${id}`,
      `--listen=127.0.0.1:${node.resp}`,
      `--raft-addr=127.0.0.1:${node.raft}`,
      `--http=127.0.0.1:${node.http}`,
      clusterFlag,
      `--data-dir=${this.directory(id)}`,
      ...(this.#extra.some((flag) => flag.startsWith('--election-timeout')) ? [] : TIMINGS),
      ...this.#extra,
      ...(this.#security === null ? [] : flagsOf(this.#security, id)),
    ]
    const process = new AtlasProcess('helios-atlasd.js', flags, { env: this.environment })
    this.processes.set(id, process)
    return process
  }

  directory(id: string): string {
    return join(this.#directory, id)
  }

  /** Deletes the node's data directory, as if its disk were replaced. The node must be stopped. */
  wipe(id: string): void {
    rmSync(this.directory(id), { recursive: true, force: true })
  }

  node(id: string): AtlasNode {
    const node = this.nodes.find((candidate) => candidate.id === id)
    if (node === undefined) throw new Error(`no node ${id}`)
    return node
  }

  async kill(id: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<Exit> {
    const process = this.processes.get(id)
    this.processes.delete(id)
    return process === undefined ? { code: 0, signal: null } : process.kill(signal)
  }

  /** Waits until each running node would serve a linearizable read. */
  async ready(): Promise<void> {
    for (const id of this.processes.keys()) {
      await poll(async () => (await this.request(this.node(id).http, 'GET', '/readyz')).status === 200)
    }
  }

  async leader(): Promise<string> {
    for (;;) {
      for (const id of this.processes.keys()) {
        const status = await this.status(id)
        if (status.role === 'leader') return id
      }
    }
  }

  async status(id: string): Promise<AtlasStatus> {
    return (await this.request(this.node(id).http, 'GET', '/admin/status')).body as never
  }

  /**
   * Sends an HTTP request, signed and over TLS if the cluster is secured.
   * @param http - HTTP port of the target node
   */
  async request(
    http: number,
    method: string,
    path: string,
  ): Promise<{ readonly status: number; readonly body: unknown }> {
    const client = await this.#client
    const target = {
      address: { host: '127.0.0.1', port: http },
      id: this.#nodes.find((node) => node.http === http)?.id,
    }
    const request = { method, path, signal: new AbortController().signal }
    const { status, text } = await client.ask({ ...target, id: target.id ?? null }, request)
    return { status, body: JSON.parse(text) }
  }

  /** Opens a RESP connection to the port and authenticates if the cluster has a password. */
  async connect(resp: number): Promise<RespClient> {
    const id = this.#nodes.find((node) => node.resp === resp)?.id ?? null
    const client = await RespClient.over(
      dial(trustIn(this.#security), { address: { host: '127.0.0.1', port: resp }, id }),
    )
    if (this.#security !== null) await client.call('AUTH', this.#security.password)
    return client
  }
}

function trustIn(security: SecuritySettings | null): Trust | null {
  return security === null ? null : { ca: security.ca, namesNodes: true, takesPlain: security.takesPlain === true }
}

async function clientFor(security: SecuritySettings | null): Promise<NodeClient> {
  const identity = { name: 'default', right: 'admin' } as const
  const key = security === null ? null : { identity, key: await signingKeyOf(security.password) }
  return new NodeClient({ trust: () => trustIn(security), key: async () => key })
}
