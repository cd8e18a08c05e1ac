// A real three-node cluster on free ports, shared by the trials, with helpers to kill and restart nodes.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import type { Reply } from '../../../dist/resp/resp-client.js'
import { DemoCluster } from '../../../dist/tools/demo-cluster.js'
import { freeNodes, type LocalNode } from '../../../dist/tools/local-cluster.js'
import { type LocalSecurity, secure } from '../../../dist/tools/local-security.js'

/** A client that takes longer than this to resume writing has failed to recover. */
const RECOVERY_MS = 30_000
const POLL_MS = 10
/** Number of writes that must be acknowledged after a node is killed. */
const WRITES = 50
const LEADER_KILLS = 3

/** A client that writes keys sequentially, using each key's name as its value. */
export interface KeyWriter {
  /** Keys whose writes were acknowledged, in order. */
  readonly acknowledged: readonly string[]
  /** Error counts by message. */
  readonly errors: ReadonlyMap<string, number>
  end(): Promise<void>
}

type Progress = Pick<KeyWriter, 'acknowledged' | 'errors'>

export class TrialCluster {
  readonly #cluster: DemoCluster
  readonly security: LocalSecurity | null

  private constructor(cluster: DemoCluster, security: LocalSecurity | null) {
    this.#cluster = cluster
    this.security = security
  }

  /** @param isSecure - whether to enable TLS on every port and require a password */
  static async start(isSecure = false): Promise<TrialCluster> {
    const directory = await mkdtemp(join(tmpdir(), 'atlas-clients-'))
    const nodes = await freeNodes()
    const ids = nodes.map(({ id }) => id)
    const security = isSecure ? await secure(directory, ids) : null
    const cluster = new DemoCluster({ nodes, directory, store: null, security })
    for (const { id } of cluster.nodes) cluster.start(id)
    await Promise.race([cluster.agreedLeader(), cluster.failure])
    return new TrialCluster(cluster, security)
  }

  async stop(): Promise<void> {
    await this.#cluster.end()
    await rm(this.#cluster.directory, { recursive: true, force: true })
  }

  get nodes(): readonly LocalNode[] {
    return this.#cluster.nodes
  }

  /** The nodes' RESP ports on 127.0.0.1. */
  get ports(): readonly number[] {
    return this.#cluster.nodes.map(({ resp }) => resp)
  }

  /** Returns the RESP port of a follower. */
  async followerPort(): Promise<number> {
    const leader = await this.#cluster.agreedLeader()
    return this.#cluster.nodes.find(({ id }) => id !== leader)?.resp ?? 0
  }

  /** Sends a command to the first node. */
  call(...args: readonly string[]): Promise<Reply> {
    return this.#cluster.call(this.#cluster.nodes[0]?.id ?? '', ...args)
  }

  /** Kills the leader, calls `run` immediately, and restarts the node afterward. */
  async withoutLeader<T>(run: () => Promise<T>): Promise<T> {
    const leader = await this.#cluster.agreedLeader()
    await this.#cluster.kill(leader)
    try {
      return await run()
    } finally {
      this.#cluster.start(leader)
      await this.#cluster.agreedLeader()
    }
  }

  /** Kills the leader a few times while a client writes. Rejects if the client doesn't resume. */
  async killLeaders(writing: Progress): Promise<void> {
    for (let kills = 0; kills < LEADER_KILLS; kills++) {
      await waitForWrites(writing, 'a leader')
      await this.withoutLeader(() => waitForWrites(writing, 'the leader'))
    }
  }

  /** Kills each node in turn while a client writes. Rejects if the client doesn't resume, or if an acknowledged write is lost. */
  async killEach(writing: KeyWriter): Promise<string> {
    const pauses: number[] = []
    for (const { id } of this.#cluster.nodes) {
      await this.#cluster.agreedLeader()
      await waitForWrites(writing, id)
      await this.#cluster.kill(id)
      pauses.push(await waitForWrites(writing, id))
      this.#cluster.start(id)
    }
    await this.#cluster.agreedLeader()
    await writing.end()
    const { acknowledged, errors } = writing
    const values = (await this.call('MGET', ...acknowledged)) as readonly Reply[]
    const lost = acknowledged.filter((key, i) => values[i] !== key).length
    if (lost > 0) throw new Error(`${lost} of ${acknowledged.length} answered writes are lost`)
    const failed = [...errors.values()].reduce((sum, count) => sum + count, 0)
    const longest = (Math.max(...pauses) / 1000).toFixed(1)
    return `${acknowledged.length} writes answered, 0 lost, ${failed} errors, on again after ${longest} s at most`
  }
}

/** Waits for the next `WRITES` acknowledged writes. Resolves with the time until the first one, in ms. */
async function waitForWrites({ acknowledged, errors }: Progress, id: string): Promise<number> {
  const before = acknowledged.length
  const start = performance.now()
  let first = 0
  while (acknowledged.length < before + WRITES) {
    if (first === 0 && acknowledged.length > before) first = performance.now() - start
    if (performance.now() - start > RECOVERY_MS) {
      const texts = [...errors.keys()].join('; ')
      throw new Error(`${acknowledged.length - before} writes in ${RECOVERY_MS / 1000} s after ${id} died: ${texts}`)
    }
    await wait(POLL_MS)
  }
  return first
}
