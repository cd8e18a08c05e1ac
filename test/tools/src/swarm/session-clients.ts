// Simulated clients that write through sessions (§8). Each has one outstanding command and retries it with the same
// sequence number on any node until it learns the outcome, even across node and client crashes. `SessionChecker`
// verifies the results.
import { isRaftError } from '../../../../dist/base/errors.js'
import type { Proposed } from '../../../../dist/node/options/call-options.js'
import type { RaftNode } from '../../../../dist/node/raft-node.js'
import type { Session } from '../../../../dist/node/sessions/session.js'
import type { ChainMachine, ChainState } from './chain-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { SESSION_COMMANDS, type SessionChecker } from './session-checker.js'
import type { Incarnation } from '../../../../dist/testing/cluster/incarnation.js'

export interface SessionSettings {
  readonly clients: number
  readonly thinkMs: readonly [min: number, max: number]
  readonly timeoutMs: readonly [min: number, max: number]
  /** TTL range for the sessions that expire. */
  readonly ttlMs: readonly [min: number, max: number]
  /** Fraction of the clients whose sessions expire. */
  readonly expiringRatio: number
}

/** Fraction of successful commands that are followed by a `replicas` call. */
const COUNT_RATIO = 0.1
/** Longer than any run. */
const FOREVER_MS = 1e12
/** Maximum number of calls per run, to limit its length. */
const MAX_CALLS = 5_000

type ChainCluster = Cluster<Uint8Array, ChainState, ChainMachine>
type ChainSession = Session<Uint8Array, ChainState>

interface Client {
  readonly name: string
  readonly ttlMs: number
  /** Number of this client's sessions that have ended. */
  lives: number
  /** `openedAt` of the client's latest session, or 0 if it has none. */
  openedAt: number
  /** Number of calls started. Used to ignore the result of a superseded call. */
  turn: number
  /** The most recently used node and the session opened on it. */
  held: { readonly node: RaftNode<Uint8Array, ChainState>; readonly session: ChainSession } | null
  /** Sequence number of the last settled command. */
  settled: number
  /** The outstanding command: its session sequence number, its run-wide number, and how often it was sent. */
  pending: { readonly sequence: number; readonly number: number; attempts: number } | null
}

export class SessionClients {
  readonly #cluster: ChainCluster
  readonly #checker: SessionChecker
  readonly #settings: SessionSettings
  readonly #random: SimulationRandom
  #commands = 0
  #calls = 0
  #isEnded = false

  constructor(cluster: ChainCluster, checker: SessionChecker, settings: SessionSettings, random: SimulationRandom) {
    this.#cluster = cluster
    this.#checker = checker
    this.#settings = settings
    this.#random = random
  }

  begin(): void {
    const { clients, expiringRatio, ttlMs } = this.#settings
    for (let at = 0; at < clients; at++) {
      const expires = this.#random.chance(expiringRatio)
      const ttl = expires ? this.#random.between(...ttlMs) : FOREVER_MS
      this.#think({
        name: `client-${at}`,
        ttlMs: ttl,
        lives: 0,
        openedAt: 0,
        turn: 0,
        held: null,
        settled: 0,
        pending: null,
      })
    }
  }

  /** Stops issuing calls. */
  end(): void {
    this.#isEnded = true
  }

  #think(client: Client): void {
    this.#cluster.timeline.after(this.#random.between(...this.#settings.thinkMs), () => this.#act(client))
  }

  #act(client: Client): void {
    if (this.#isEnded || this.#calls >= MAX_CALLS) return
    this.#calls += 1
    const incarnation = this.#choose(client)
    let isOver = false
    const proceed = (): void => {
      if (isOver) return
      isOver = true
      this.#think(client)
    }
    // If the process crashes or pauses during the call, the client times out and tries another node.
    const [, longest] = this.#settings.timeoutMs
    this.#cluster.timeline.after(longest * 1.5, proceed)
    if (incarnation === null) return
    incarnation.gate.enter('call', () => {
      if (isOver) return
      this.#call(client, incarnation.node).then(proceed, proceed)
    })
  }

  /** Picks a running node for the client, preferring the node it used last. */
  #choose(client: Client): Incarnation<Uint8Array, ChainState, ChainMachine> | null {
    const candidates = this.#cluster.processes.filter(({ isUp }) => isUp)
    if (candidates.length === 0) return null
    const held = candidates.find(({ current }) => current?.node === client.held?.node)
    const process = held !== undefined && this.#random.chance(0.7) ? held : this.#random.pick(candidates)
    return process.current
  }

  async #call(client: Client, node: RaftNode<Uint8Array, ChainState>): Promise<void> {
    // Sometimes simulate a client restart, which keeps only the client's own saved state.
    if (client.held?.node !== node || this.#random.chance(0.1)) client.held = null
    const timeoutMs = this.#random.between(...this.#settings.timeoutMs)
    client.turn += 1
    const { turn } = client
    const session = client.held?.session ?? (await this.#open(client, node, timeoutMs).catch(ended))
    if (client.turn !== turn) return
    if (session === 'expired') return this.#lose(client, 'it is not known any more')
    if (session === 'failed') return
    client.openedAt = session.openedAt
    client.held = { node, session }
    client.pending ??= this.#nextCommand(client, session)
    const { pending } = client
    const command = new Uint8Array(4)
    new DataView(command.buffer).setUint32(0, pending.number)
    const isNext = pending.attempts === 0 && session.lastSequence + 1 === pending.sequence
    const number = isNext ? {} : { sequence: pending.sequence }
    pending.attempts += 1
    const attempt = pending.attempts
    try {
      const answer = await session.propose(command, { ...number, timeoutMs })
      this.#onAnswer(client, pending, answer)
      if (this.#random.chance(COUNT_RATIO)) await this.#countReplicas(node, answer.index, timeoutMs)
    } catch (error) {
      this.#onError(client, pending, attempt, error)
    }
  }

  /**
   * Checks that `node.replicas` reports no more copies of the entry than there are disks that hold it. A disk that held
   * the entry before a rollback or a wipe still counts.
   */
  async #countReplicas(node: RaftNode<Uint8Array, ChainState>, index: number, timeoutMs: number): Promise<void> {
    const wanted = this.#random.integer(1, this.#cluster.processes.length)
    const count = await node.replicas(index, wanted, { timeoutMs })
    // Members may have been added during the call.
    const { processes, coverage } = this.#cluster
    coverage.count(count >= wanted ? 'session.replicas' : 'session.fewReplicas')
    const holders = processes.filter(({ disk }) => disk.past.stores.some(({ log }) => log.lastIndex >= index))
    this.#checker.counted({ index, count, holders: holders.length })
  }

  async #open(client: Client, node: RaftNode<Uint8Array, ChainState>, timeoutMs: number): Promise<ChainSession> {
    const id = `${client.name}.${client.lives}`
    const known = client.openedAt === 0 ? {} : { openedAt: client.openedAt }
    const session = await node.openSession({ id, ttlMs: client.ttlMs, timeoutMs, ...known })
    this.#cluster.coverage.count(session.lastSequence > 0 ? 'session.resumed' : 'session.opened')
    // Acknowledge only settled commands; the outstanding command still needs its response.
    session.acknowledge(Math.min(session.lastSequence, client.settled))
    return session
  }

  #nextCommand(client: Client, session: ChainSession): NonNullable<Client['pending']> {
    this.#commands += 1
    const sequence = Math.max(client.settled, session.lastSequence) + 1
    return { sequence, number: SESSION_COMMANDS + this.#commands, attempts: 0 }
  }

  #onAnswer(
    client: Client,
    { sequence, number }: NonNullable<Client['pending']>,
    { index, result }: Proposed<ChainState>,
  ): void {
    // An abandoned attempt may get a late response, after a retry already got one.
    this.#checker.answered({ number, index, result })
    if (client.pending?.number !== number) return
    this.#cluster.coverage.count('session.answered')
    this.#settle(client, sequence)
  }

  #onError(client: Client, pending: NonNullable<Client['pending']>, attempt: number, error: unknown): void {
    if (!isRaftError(error)) return this.#checker.lost(client.name, String(error))
    if (client.pending?.number !== pending.number) return
    const { coverage } = this.#cluster
    coverage.count(`session.${error.outcome}.${error.code}`)
    // A `rejected` outcome proves that neither this attempt nor an earlier one was applied, but says nothing about a
    // retry that was sent meanwhile.
    const isRejected = error.outcome === 'rejected' && attempt === pending.attempts
    if (error.code === 'RAFT_SESSION_EXPIRED') {
      // To a superseded call, a retry through another node that ran first looks like another client.
      if (attempt < pending.attempts && error.message.includes('another client has used')) return
      if (isRejected) this.#checker.rejected(pending.number)
      return this.#lose(client, error.message)
    }
    // Sometimes abandon a command that definitely wasn't applied, and continue with a new sequence number.
    if (!isRejected || !this.#random.chance(0.5)) return
    this.#checker.rejected(pending.number)
    this.#settle(client, pending.sequence)
  }

  /** Resets a client whose session has ended, discarding any outstanding command. */
  #lose(client: Client, reason: string): void {
    this.#cluster.coverage.count('session.lost')
    if (client.ttlMs === FOREVER_MS) this.#checker.lost(client.name, reason)
    client.pending = null
    client.held = null
    client.settled = 0
    client.openedAt = 0
    client.lives += 1
  }

  #settle(client: Client, sequence: number): void {
    client.settled = sequence
    client.pending = null
  }
}

function ended(error: unknown): 'expired' | 'failed' {
  return isRaftError(error, 'RAFT_SESSION_EXPIRED') ? 'expired' : 'failed'
}
