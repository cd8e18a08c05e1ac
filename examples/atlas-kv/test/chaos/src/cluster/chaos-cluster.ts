// The nodes of a run: where they live, which of them runs, and which fault has one in its hands.
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import type { RaftStatus } from '../../../../../../dist/index.js'
import type { Network } from '../network/network.js'
import { type HttpAnswer, HttpCaller } from '../load/http-caller.js'
import type { Authority } from './authority.js'
import type { Disks } from './disks.js'
import type { Login, Member } from './member.js'
import { ServerProcess } from './server-process.js'

const STATUS_MS = 1_000
const POLL_MS = 100
/** Of a change that has to wait for others. */
const CHANGE_MS = 20_000
/** For a step that needs a majority, while other faults keep taking it away. */
const STEP_MS = 120_000
const FOUNDERS = 3

interface ClusterOptions {
  readonly nodes: readonly Member[]
  readonly authority: Authority | null
  /** The server that the first nodes start with; null for that of this working tree. */
  readonly earlierProgram: string | null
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
  /** The nodes that belong to the cluster, or are joining or leaving it. */
  members: readonly Member[]
  readonly #options: ClusterOptions
  readonly #processes = new Map<string, ServerProcess>()
  readonly #clocks = new Map<string, number>()
  readonly #claimed = new Set<string>()
  /** Nodes that still have the disk with which they created the cluster. The others start with --raft-join. */
  readonly #founders: Set<Member>
  /** Nodes that have the earlier release installed. */
  readonly #earlier: Set<Member>
  /** Whether a node ended that nobody had ended. */
  hasLostNode = false
  /** Nothing starts any more. */
  isClosed = false

  constructor(options: ClusterOptions) {
    this.#options = options
    this.members = options.nodes.slice(0, FOUNDERS)
    this.#founders = new Set(this.members)
    this.#earlier = new Set(options.earlierProgram === null ? [] : this.members)
  }

  get network(): Network {
    return this.#options.network
  }

  get disks(): Disks {
    return this.#options.disks
  }

  get authority(): Authority | null {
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

  /** Takes effect at its next start. */
  install(member: Member, { isEarlier }: { readonly isEarlier: boolean }): void {
    this.#earlier[isEarlier ? 'add' : 'delete'](member)
  }

  wipe(member: Member): void {
    this.disks.wipe(member)
    this.#founders.delete(member)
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
    if (!this.#founders.has(member)) {
      const addresses = this.others(member).map(({ host, http }) => `${host}:${http}`)
      return `--raft-join=${addresses.join(',')}`
    }
    const peers = this.#options.nodes.slice(0, FOUNDERS).filter((peer) => peer !== member)
    return `--raft-peers=${peers.map(({ id, host, raft }) => `${id}:${host}:${raft}`).join(',')}`
  }

  /** By SIGTERM, after which it must exit with 0. */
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

  /** Waits until no fault has that node, and keeps other faults of processes away from it during the work. */
  async holding(member: Member, work: () => Promise<void>): Promise<void> {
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

  /** Null if it doesn't answer. */
  async status(member: Member): Promise<RaftStatus | null> {
    const answer = await this.ask(member, 'GET', '/admin/status', { forMs: STATUS_MS }).catch(() => null)
    return answer?.status === 200 ? (answer.body as RaftStatus) : null
  }

  /** 0 if it doesn't answer. */
  async statusCode(member: Member, method: string, path: string, forMs = CHANGE_MS): Promise<number> {
    const answer = await this.ask(member, method, path, { forMs }).catch(() => null)
    return answer?.status ?? 0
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
    const answers = await Promise.all(
      this.members.map((member) => this.#within(ms, () => this.#isOk(member, '/readyz'))),
    )
    return answers.every((isReady) => isReady)
  }

  /** Until it runs and answers, or has left the cluster. */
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

  /** Ends what runs, at once. */
  async close(): Promise<void> {
    this.isClosed = true
    const ends = [...this.#processes.values()].map(
      async (process) => process.hasExited || (await process.end('SIGKILL')),
    )
    await Promise.all(ends)
  }
}
