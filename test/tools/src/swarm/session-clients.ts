// Clients of the simulator that write through sessions (§8). Each has one command at a time, with one number, and
// repeats that number on any node until it knows the outcome, even when the nodes or the client itself crash. The judge
// compares.
import { isRaftError } from '../../../../dist/errors.js'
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
  /** Lifetime of the sessions that expire. */
  readonly ttlMs: readonly [min: number, max: number]
  /** Fraction of the clients whose sessions expire. */
  readonly expiringRatio: number
}

/** Fraction of the answered commands whose copies are counted. */
const COUNT_RATIO = 0.1
/** Longer than any run. */
const FOREVER_MS = 1e12
/** Maximum number of calls of one run, to limit its length. */
const MAX_CALLS = 5_000

type ChainCluster = Cluster<Uint8Array, ChainState, ChainMachine>
type ChainSession = Session<Uint8Array, ChainState>

interface Client {
  readonly name: string
  readonly ttlMs: number
  /** How many of its sessions are over. */
  lives: number
  /** `openedAt` of its last session; 0 before the first. */
  openedAt: number
  /** Number of calls that it began. The result of an earlier call is ignored. */
  turn: number
  /** The session on the node that it used last. */
  held: { readonly node: RaftNode<Uint8Array, ChainState>; readonly session: ChainSession } | null
  /** Number of the last settled command. */
  settled: number
  /** The open command: its number in the session and in the run, and whether it was sent before. */
  pending: { readonly sequence: number; readonly number: number; isRepeated: boolean } | null
}

export class SessionClients {
  readonly #cluster: ChainCluster
  readonly #judge: SessionChecker
  readonly #settings: SessionSettings
  readonly #random: SimulationRandom
  #commands = 0
  #calls = 0
  #isEnded = false

  constructor(cluster: ChainCluster, judge: SessionChecker, settings: SessionSettings, random: SimulationRandom) {
    this.#cluster = cluster
    this.#judge = judge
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

  /** No further calls. */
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
    const goOn = (): void => {
      if (isOver) return
      isOver = true
      this.#think(client)
    }
    // If the process dies or pauses with the call, the client moves on to another node after its own timeout.
    const [, longest] = this.#settings.timeoutMs
    this.#cluster.timeline.after(longest * 1.5, goOn)
    if (incarnation === null) return
    incarnation.gate.enter('call', () => {
      if (isOver) return
      this.#call(client, incarnation.node).then(goOn, goOn)
    })
  }

  /** Usually the node that it used last, as long as that runs. */
  #choose(client: Client): Incarnation<Uint8Array, ChainState, ChainMachine> | null {
    const candidates = this.#cluster.processes.filter(({ isUp }) => isUp)
    if (candidates.length === 0) return null
    const held = candidates.find(({ current }) => current?.node === client.held?.node)
    const process = held !== undefined && this.#random.chance(0.7) ? held : this.#random.pick(candidates)
    return process.current
  }

  async #call(client: Client, node: RaftNode<Uint8Array, ChainState>): Promise<void> {
    // A client that restarts only has its own notes.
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
    const isNext = !pending.isRepeated && session.lastSequence + 1 === pending.sequence
    const number = isNext ? {} : { sequence: pending.sequence }
    pending.isRepeated = true
    try {
      const answer = await session.propose(command, { ...number, timeoutMs })
      this.#onAnswer(client, pending, answer)
      if (this.#random.chance(COUNT_RATIO)) await this.#countReplicas(node, answer.index, timeoutMs)
    } catch (error) {
      this.#onError(client, pending, error)
    }
  }

  /** At least as many disks hold the entry as the node says, or held it until they were put back. */
  async #countReplicas(node: RaftNode<Uint8Array, ChainState>, index: number, timeoutMs: number): Promise<void> {
    const { processes, coverage } = this.#cluster
    const wanted = this.#random.integer(1, processes.length)
    const count = await node.replicas(index, wanted, { timeoutMs })
    coverage.count(count >= wanted ? 'session.replicas' : 'session.fewReplicas')
    const holders = processes.filter(({ disk }) =>
      disk.past.storesOf(undefined).some(({ log }) => log.lastIndex >= index),
    )
    this.#judge.counted({ index, count, holders: holders.length })
  }

  async #open(client: Client, node: RaftNode<Uint8Array, ChainState>, timeoutMs: number): Promise<ChainSession> {
    const id = `${client.name}.${client.lives}`
    const known = client.openedAt === 0 ? {} : { openedAt: client.openedAt }
    const session = await node.openSession({ id, ttlMs: client.ttlMs, timeoutMs, ...known })
    this.#cluster.coverage.count(session.lastSequence > 0 ? 'session.resumed' : 'session.opened')
    // A settled command needs no answer any more; the open one does.
    session.acknowledge(Math.min(session.lastSequence, client.settled))
    return session
  }

  #nextCommand(client: Client, session: ChainSession): NonNullable<Client['pending']> {
    this.#commands += 1
    const sequence = Math.max(client.settled, session.lastSequence) + 1
    return { sequence, number: SESSION_COMMANDS + this.#commands, isRepeated: false }
  }

  #onAnswer(
    client: Client,
    { sequence, number }: NonNullable<Client['pending']>,
    { index, result }: Proposed<ChainState>,
  ): void {
    // An abandoned attempt may be answered late, after another one was.
    this.#judge.answered({ number, index, result })
    if (client.pending?.number !== number) return
    this.#cluster.coverage.count('session.answered')
    this.#settle(client, sequence)
  }

  #onError(client: Client, pending: NonNullable<Client['pending']>, error: unknown): void {
    if (!isRaftError(error)) return this.#judge.lost(client.name, String(error))
    if (client.pending?.number !== pending.number) return
    const { coverage } = this.#cluster
    coverage.count(`session.${error.outcome}.${error.code}`)
    // The client relies on it, even after a retry.
    const isRejected = error.outcome === 'rejected'
    if (error.code === 'RAFT_SESSION_EXPIRED') {
      if (isRejected) this.#judge.rejected(pending.number)
      return this.#lose(client, error.message)
    }
    // Some clients give up a command that surely didn't run, and send it again with a new number.
    if (!isRejected || !this.#random.chance(0.5)) return
    this.#judge.rejected(pending.number)
    this.#settle(client, pending.sequence)
  }

  /** Its session is over, whatever was open. */
  #lose(client: Client, reason: string): void {
    this.#cluster.coverage.count('session.lost')
    if (client.ttlMs === FOREVER_MS) this.#judge.lost(client.name, reason)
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
