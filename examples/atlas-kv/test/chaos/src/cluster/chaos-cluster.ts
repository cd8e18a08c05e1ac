// The cluster under test: manages the node processes and tracks which nodes are claimed by a fault.
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import type { RaftStatus } from '../../../../../../dist/index.js'
import type { Network } from '../network/network.js'
import { type HttpResponse, HttpCaller } from '../load/http-caller.js'
import type { CertificateAuthority } from './certificate-authority.js'
import type { Disks } from './disks.js'
import type { Login, Member } from './member.js'
import { ServerProcess } from './server-process.js'

const STATUS_MS = 1_000
const POLL_MS = 100
/** Timeout for an admin request, which may have to wait for other changes. */
const CHANGE_MS = 20_000
/** Timeout for a step that needs a quorum while other faults keep disrupting it. */
const STEP_MS = 120_000
const INITIAL_MEMBER_COUNT = 3

interface ClusterOptions {
  readonly nodes: readonly Member[]
  readonly authority: CertificateAuthority | null
  /** Server program that the initial members start with, or null to use this working tree's. */
  readonly earlierProgram: string | null
  readonly network: Network
  readonly disks: Disks
  /** Command-line flags passed to every node. */
  readonly flags: readonly string[]
  readonly login: Login | null
  /** The run's directory, which holds logs and data. */
  readonly directory: string
  /** Seeded bug: a crash loses the writes of this many preceding ms. 0 disables it. */
  readonly forgetsMs: number
  /** Called for each violation. */
  readonly onProblem: (text: string) => void
}

export class ChaosCluster {
  /** The nodes that belong to the cluster, or are joining or leaving it. */
  members: readonly Member[]
  readonly #options: ClusterOptions
  readonly #processes = new Map<string, ServerProcess>()
  readonly #clocks = new Map<string, number>()
  readonly #claimed = new Set<string>()
  /** Initial members that still have their original disk. All other nodes start with --raft-join. */
  readonly #initialMembers: Set<Member>
  /** Nodes that have the earlier release installed. */
  readonly #earlier: Set<Member>
  /** Whether a node exited unexpectedly. */
  hasLostNode = false
  /** Once set, no more nodes are started. */
  isClosed = false

  constructor(options: ClusterOptions) {
    this.#options = options
    this.members = options.nodes.slice(0, INITIAL_MEMBER_COUNT)
    this.#initialMembers = new Set(this.members)
    this.#earlier = new Set(options.earlierProgram === null ? [] : this.members)
  }

  get network(): Network {
    return this.#options.network
  }

  get disks(): Disks {
    return this.#options.disks
  }

  get authority(): CertificateAuthority | null {
    return this.#options.authority
  }

  /** A node with an empty disk that isn't running. */
  get spare(): Member | null {
    return this.#options.nodes.find((node) => !this.members.includes(node)) ?? null
  }

  get isUpgrading(): boolean {
    return this.#earlier.size > 0
  }

  others(member: Member): readonly Member[] {
    return this.members.filter((other) => other !== member)
  }

  runsEarlier(member: Member): boolean {
    return this.#earlier.has(member)
  }

  /** Selects the release that the member runs from its next start. */
  install(member: Member, { isEarlier }: { readonly isEarlier: boolean }): void {
    this.#earlier[isEarlier ? 'add' : 'delete'](member)
  }

  wipe(member: Member): void {
    this.disks.wipe(member)
    this.#initialMembers.delete(member)
  }

  start(member: Member): void {
    if (this.isClosed) return
    const { id, host, raft, resp, http } = member
    const { network, disks, flags, directory, forgetsMs, earlierProgram } = this.#options
    const { runner, detours } = network.place(id)
    const process = new ServerProcess({
      runner,
      program: this.runsEarlier(member) ? earlierProgram : null,
      flags: [
        `--raft-node-id=${id}`,
        `--listen=${host}:${resp}`,
        `--raft-addr=${host}:${raft}`,
        `--http=${host}:${http}`,
        // Clients may be in another network namespace.
        '--protected-mode=false',
        this.#clusterFlag(member),
        `--data-dir=${disks.directory(id)}`,
        ...(this.authority?.flagsOf(member) ?? []),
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

  #clusterFlag(member: Member): string {
    if (!this.#initialMembers.has(member)) {
      const addresses = this.others(member).map(({ host, http }) => `${host}:${http}`)
      return `--raft-join=${addresses.join(',')}`
    }
    const peers = this.#options.nodes.slice(0, INITIAL_MEMBER_COUNT).filter((peer) => peer !== member)
    return `--raft-peers=${peers.map(({ id, host, raft }) => `${id}:${host}:${raft}`).join(',')}`
  }

  /** Stops the member with SIGTERM and reports a problem unless it exits with code 0. */
  async shutDown(member: Member): Promise<void> {
    // A process that is still loading has no signal handler yet.
    await this.untilUp(member)
    const how = await this.process(member).end('SIGTERM')
    if (how !== 'exit code 0') this.#options.onProblem(`${member.id} was asked to end, and ended with ${how}`)
  }

  process({ id }: Member): ServerProcess {
    const process = this.#processes.get(id)
    if (process === undefined) throw new Error(`${id} was never started`)
    return process
  }

  /** Sets the member's wall-clock offset, which persists across restarts. */
  setClock(member: Member, offsetMs: number): void {
    this.#clocks.set(member.id, offsetMs)
    this.process(member).order({ chaos: 'clock', offsetMs })
  }

  /**
   * Claims a node for one fault until `release` is called. Returns null if every node is already claimed.
   * @param wanted - the preferred node, used if it is unclaimed
   */
  claim(wanted: Member): Member | null {
    const free = [wanted, ...this.members].find(({ id }) => !this.#claimed.has(id))
    if (free !== undefined) this.#claimed.add(free.id)
    return free ?? null
  }

  release({ id }: Member): void {
    this.#claimed.delete(id)
  }

  /** Waits until the member is unclaimed, then claims it while `work` runs so that no other process fault hits it. */
  async withClaim(member: Member, work: () => Promise<void>): Promise<void> {
    while (this.#claimed.has(member.id)) await wait(POLL_MS)
    this.#claimed.add(member.id)
    try {
      await work()
    } finally {
      this.release(member)
    }
  }

  async leader(): Promise<Member | null> {
    const { members } = this
    const all = await Promise.all(members.map((member) => this.status(member)))
    return members[all.findIndex((status) => status?.role === 'leader')] ?? null
  }

  /** Returns the member's status, or null if it doesn't respond. */
  async status(member: Member): Promise<RaftStatus | null> {
    const answer = await this.request(member, 'GET', '/admin/status', { forMs: STATUS_MS }).catch(() => null)
    return answer?.status === 200 ? (answer.body as RaftStatus) : null
  }

  /** Returns the HTTP status code of a request, or 0 if the member doesn't respond. */
  async statusCode(member: Member, method: string, path: string, forMs = CHANGE_MS): Promise<number> {
    const answer = await this.request(member, method, path, { forMs }).catch(() => null)
    return answer?.status ?? 0
  }

  /** Sends an HTTP request to the member with the operator's credentials. */
  async request(
    member: Member,
    method: string,
    path: string,
    { forMs = CHANGE_MS, body }: { readonly forMs?: number; readonly body?: unknown } = {},
  ): Promise<HttpResponse> {
    const caller = new HttpCaller(member, this.#options.login)
    try {
      return await caller.send({ method, path, forMs, body })
    } finally {
      caller.close()
    }
  }

  /** Resolves with whether every node serves linearizable reads within `ms`. */
  async isReadyWithin(ms: number): Promise<boolean> {
    const answers = await Promise.all(
      this.members.map((member) => this.#within(ms, () => this.#isOk(member, '/readyz'))),
    )
    return answers.every((isReady) => isReady)
  }

  /** Resolves when the member passes its health check or has left the cluster. */
  untilUp(member: Member): Promise<void> {
    return this.until(
      `${member.id} is up`,
      async () => !this.members.includes(member) || this.#isOk(member, '/healthz'),
    )
  }

  untilReady(member: Member): Promise<void> {
    return this.until(`${member.id} is ready`, () => this.#isOk(member, '/readyz'))
  }

  /** Rejects if the condition doesn't become true in time. */
  async until(what: string, isTrue: () => Promise<boolean>): Promise<void> {
    if (!(await this.#within(STEP_MS, isTrue))) throw new Error(`waited ${STEP_MS / 1_000} s in vain until ${what}`)
  }

  async #isOk(member: Member, path: string): Promise<boolean> {
    return (await this.statusCode(member, 'GET', path, STATUS_MS)) === 200
  }

  async #within(ms: number, isTrue: () => Promise<boolean>): Promise<boolean> {
    const endMs = performance.now() + ms
    while (performance.now() < endMs && !this.hasLostNode && !this.isClosed) {
      if (await isTrue()) return true
      await wait(POLL_MS)
    }
    return false
  }

  /** Kills all running node processes immediately. */
  async close(): Promise<void> {
    this.isClosed = true
    const ends = [...this.#processes.values()].map(
      async (process) => process.hasExited || (await process.end('SIGKILL')),
    )
    await Promise.all(ends)
  }
}
