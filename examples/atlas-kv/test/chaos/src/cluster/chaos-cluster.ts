// The nodes of a run: where they live, which of them runs, and which fault has one in its hands.
import { join } from 'node:path'
import type { Network } from '../network/network.js'
import { type HttpAnswer, HttpCaller } from '../load/http-caller.js'
import type { Disks } from './disks.js'
import type { Login, Member } from './member.js'
import { ServerProcess } from './server-process.js'

const STATUS_MS = 1_000
const POLL_MS = 100
/** Of a change that has to wait for others. */
const CHANGE_MS = 20_000

interface ClusterOptions {
  readonly members: readonly Member[]
  readonly network: Network
  readonly disks: Disks
  /** Flags that all nodes have. */
  readonly flags: readonly string[]
  readonly login: Login | null
  /** Of the run; logs and data go there. */
  readonly directory: string
  /** A fault on purpose: what a crash takes from a disk, ms; 0: nothing. */
  readonly forgetsMs: number
  /** Hears of what must not happen. */
  readonly onProblem: (text: string) => void
}

export class ChaosCluster {
  readonly members: readonly Member[]
  readonly #options: ClusterOptions
  readonly #processes = new Map<string, ServerProcess>()
  readonly #clocks = new Map<string, number>()
  readonly #claimed = new Set<string>()
  /** Whether a node ended that nobody had ended. */
  hasLostNode = false
  /** Nothing starts any more. */
  isClosed = false

  constructor(options: ClusterOptions) {
    this.#options = options
    this.members = options.members
  }

  get network(): Network {
    return this.#options.network
  }

  get disks(): Disks {
    return this.#options.disks
  }

  start({ id, host, raft, resp, http }: Member): void {
    if (this.isClosed) return
    const { members, network, disks, flags, directory, forgetsMs } = this.#options
    const { runner, detours } = network.place(id)
    const peers = members.filter((peer) => peer.id !== id).map((peer) => `${peer.id}:${peer.host}:${peer.raft}`)
    const process = new ServerProcess({
      runner,
      flags: [
        `--raft-node-id=${id}`,
        `--listen=${host}:${resp}`,
        `--raft-addr=${host}:${raft}`,
        `--http=${host}:${http}`,
        `--raft-peers=${peers.join(',')}`,
        `--data-dir=${disks.directory(id)}`,
        ...flags,
      ],
      beginning: { offsetMs: this.#clocks.get(id) ?? 0, detours, forgetsMs },
      logPath: join(directory, 'logs', `${id}.log`),
    })
    this.#processes.set(id, process)
    void process.exited.then((how) => {
      if (process.isEnding) return
      this.hasLostNode = true
      this.#options.onProblem(`${id} ended by itself: ${how}`)
    })
  }

  process({ id }: Member): ServerProcess {
    const process = this.#processes.get(id)
    if (process === undefined) throw new Error(`${id} was never started`)
    return process
  }

  /** Its wall clock, also after a restart. */
  setClock(member: Member, offsetMs: number): void {
    this.#clocks.set(member.id, offsetMs)
    this.process(member).order({ chaos: 'clock', offsetMs })
  }

  /**
   * A node that no other fault has, until it is released; null when there is none.
   * @param wanted - taken if it is free
   */
  claim(wanted: Member): Member | null {
    const free = [wanted, ...this.members].find(({ id }) => !this.#claimed.has(id))
    if (free !== undefined) this.#claimed.add(free.id)
    return free ?? null
  }

  release({ id }: Member): void {
    this.#claimed.delete(id)
  }

  async leader(): Promise<Member | null> {
    const roles = await Promise.all(
      this.members.map(async (member) => {
        const answer = await this.ask(member, 'GET', '/admin/status', { forMs: STATUS_MS }).catch(() => null)
        return (answer?.body as { readonly role?: string } | undefined)?.role
      }),
    )
    return this.members[roles.indexOf('leader')] ?? null
  }

  /** As an operator would, over HTTP. */
  async ask(
    member: Member,
    method: string,
    path: string,
    { forMs = CHANGE_MS, body }: { readonly forMs?: number; readonly body?: unknown } = {},
  ): Promise<HttpAnswer> {
    const caller = new HttpCaller(member, this.#options.login)
    try {
      return await caller.ask({ method, path, forMs, body })
    } finally {
      caller.close()
    }
  }

  /** Whether every node serves linearizable reads within that time. */
  async isReadyWithin(ms: number): Promise<boolean> {
    const answers = await Promise.all(this.members.map((member) => this.#isFineWithin(member, '/readyz', ms)))
    return answers.every((isReady) => isReady)
  }

  /** Whether it runs, and answers. */
  isUpWithin(member: Member, ms: number): Promise<boolean> {
    return this.#isFineWithin(member, '/healthz', ms)
  }

  async #isFineWithin(member: Member, path: string, ms: number): Promise<boolean> {
    const endMs = performance.now() + ms
    while (performance.now() < endMs && !this.hasLostNode && !this.isClosed) {
      const answer = await this.ask(member, 'GET', path, { forMs: STATUS_MS }).catch(() => null)
      if (answer?.status === 200) return true
      await new Promise((resolve) => setTimeout(resolve, POLL_MS))
    }
    return false
  }

  /** Ends what runs, at once. */
  async close(): Promise<void> {
    this.isClosed = true
    const ends = [...this.#processes.values()].map(
      async (process) => process.hasExited || (await process.end('SIGKILL')),
    )
    await Promise.all(ends)
  }
}
