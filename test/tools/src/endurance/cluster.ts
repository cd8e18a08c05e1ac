// The three members on their volumes, and what an operator does with them. The waits here have no deadline of their
// own: the run limits each step as a whole.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { RaftStatus } from '../../../../dist/index.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { ForkedCluster } from '../../../integration/support/forked-cluster.mjs'
import { freePorts } from '../../../support/free-addresses.js'
import { HOST, Links } from './links.js'
import { CallError, Member } from './member.js'

const POLL_MS = 500
/** Longer than a node keeps an unused snapshot. An earlier attempt would count as another use. */
const NO_SPACE_PAUSE_MS = 90_000

/**
 * Leaks show only over time. So the process of `a` is never stopped, and the disk of `b` is never replaced.
 */
export const MEMBER_IDS = ['a', 'b', 'c'] as const
export type MemberId = (typeof MEMBER_IDS)[number]
/** The member with `levelStorage`. It is never restarted, because a restart would hide what LevelDB accumulates. */
const LEVEL_MEMBER: MemberId = 'a'

interface ClusterOptions {
  /** The run's directory. It has a volume for each member, named by its id. */
  readonly directory: string
  readonly library: string
  readonly onFailure: (error: Error) => void
}

export class Cluster extends ForkedCluster<Member> {
  readonly links = new Links()
  /** What the current step is waiting for. */
  waitingFor: string | null = null
  /** The number of calls that failed and were repeated, by error code. */
  readonly retries = new Map<string, number>()
  readonly #options: ClusterOptions
  #restored: Member | null = null

  constructor(options: ClusterOptions) {
    super([], { polling: { intervalMs: POLL_MS } })
    this.#options = options
  }

  override async bootstrap(): Promise<void> {
    const ports = await freePorts(MEMBER_IDS.length)
    const nodes = MEMBER_IDS.map((id, at) => ({ id, port: ports[at] as number }))
    for (const { id, port } of nodes) {
      const proxyPorts: Record<number, number> = {}
      for (const peer of nodes) if (peer.id !== id) proxyPorts[peer.port] = await this.links.open(id, peer)
      this.processes.push(this.#newMember(id, port, proxyPorts))
    }
    await super.bootstrap()
    await this.catchUp()
  }

  async kill(): Promise<void> {
    await Promise.all([...this.processes, this.#restored].map(async (member) => member?.stopWith('SIGKILL')))
  }

  member(id: MemberId): Member {
    return this.processes[MEMBER_IDS.indexOf(id)] as Member
  }

  anyServing(random: SimulationRandom): Member {
    return random.pick(this.processes.filter(({ isServing }) => isServing))
  }

  /** Returns a new node outside the cluster, on which to restore a backup. */
  async newRestoredNode(): Promise<Member> {
    const [port] = await freePorts(1)
    this.#restored = this.#newMember('restored', port as number, {})
    return this.#restored
  }

  /** Repeats a call until it succeeds, unless a healthy cluster wouldn't have failed it. */
  async retry<T>(call: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await call()
      } catch (error) {
        if (!(error instanceof CallError && error.isTransient)) throw error
        this.retries.set(error.failure.code, (this.retries.get(error.failure.code) ?? 0) + 1)
        await sleep(error.failure.code === 'RAFT_NO_SPACE' ? NO_SPACE_PAUSE_MS : POLL_MS)
      }
    }
  }

  override async until(description: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    this.waitingFor = description
    await super.until(description, isDone)
    this.waitingFor = null
  }

  statuses(): Promise<RaftStatus[]> {
    return Promise.all(this.processes.filter(({ isUp }) => isUp).map((member) => member.call('status')))
  }

  async makeLeader(id: MemberId): Promise<void> {
    await this.until(`${id} to become leader`, () =>
      this.retry(async () => {
        const statuses = await this.statuses()
        if (statuses.every(({ leader }) => leader?.id === id)) return true
        const leader = statuses.find(({ role }) => role === 'leader')
        if (leader !== undefined && leader.id !== id) {
          await this.member(leader.id as MemberId).call('transferLeadership', id)
        }
        return false
      }),
    )
  }

  /** Waits until every member is a ready voter that lags by less than one poll, and lets the writers call it. */
  async catchUp(): Promise<void> {
    let commitIndex = Number.POSITIVE_INFINITY
    await this.until('all members to catch up', async () => {
      const statuses = await this.statuses()
      // A large snapshot takes minutes, so don't wait until it is installed.
      for (const { id, snapshotProgress } of statuses) {
        if (snapshotProgress?.activity === 'receiving') this.member(id as MemberId).checkSnapshotExpected()
      }
      const isDone = statuses.every(
        (each) => each.ready && each.suffrage === 'voter' && each.lastApplied >= commitIndex,
      )
      commitIndex = Math.max(...statuses.map((each) => each.commitIndex))
      const lags = statuses.map((each) => `${each.id} is at ${each.lastApplied} (${each.explanation ?? each.role})`)
      this.waitingFor = `all members to catch up with index ${commitIndex}: ${lags.join(', ')}`
      return isDone
    })
    for (const member of this.processes) member.isServing = true
  }

  #newMember(id: string, port: number, proxyPorts: Readonly<Record<number, number>>): Member {
    const { directory, library, onFailure } = this.#options
    const store = id === LEVEL_MEMBER ? 'level' : 'wal'
    const address = `${HOST}:${port}`
    const settings = { id, address, library, directory: join(directory, id, 'data'), store, proxyPorts } as const
    return new Member({ settings, logFile: join(directory, `${id}.log`), onFailure })
  }
}
