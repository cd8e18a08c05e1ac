// Runs three processes of node.mjs and their clients, and checks their states.
import { fileURLToPath } from 'node:url'
import { ForkedCluster } from '../support/forked-cluster.mjs'
import { NodeProcess } from '../support/node-process.mjs'
import { ExpectedChain, PARTS } from './chain.mjs'
import { Client } from './client.mjs'

const PROGRAM = fileURLToPath(new URL('./node.mjs', import.meta.url))
const CLIENTS = 6
/** After a restart, each client resends this many of the commands that it sent last before the kill. */
const RETRIES = 12
/** Timeout for each wait. Only a stalled cluster reaches it, even on a slow machine. */
export const PATIENCE_MS = 60_000

export class Cluster extends ForkedCluster {
  /**
   * Number of retries that got their original answer, and how many of those answers were read from disk, not replayed.
   */
  retries = 0
  skipped = 0
  #clients = Array.from({ length: CLIENTS }, (_, at) => new Client(`client-${at}`))
  #chains = new Map(PARTS.map((part) => [part, new ExpectedChain(part)]))
  #isOver = false
  #work

  /** @param {{ directory: string, store: string }} options */
  constructor({ directory, store }) {
    const processes = ['a', 'b', 'c'].map((id) => new NodeProcess({ id, directory, program: PROGRAM }))
    super(processes, { settings: { store }, polling: { timeoutMs: PATIENCE_MS }, exitsOnlyByKill: true })
  }

  get acknowledged() {
    return this.#clients.reduce((sum, { answered }) => sum + answered, 0)
  }

  /** Bootstraps the cluster and starts the clients. */
  async bootstrap() {
    await super.bootstrap()
    const run = {
      pickProcess: () => {
        const up = this.processes.filter(({ isUp }) => isUp)
        return up[Math.floor(Math.random() * up.length)]
      },
      isOver: () => this.#isOver,
      hasEnded: () => this.hasEnded,
      onAnswer: ({ part, command, answer }) => this.#chains.get(part).record(command, answer.result),
    }
    this.#work = Promise.all(this.#clients.map((client) => client.work(run).catch((error) => this.end(error))))
    await this.compare()
  }

  /**
   * If `armed` makes the process kill itself, it may be dead again by the time this resolves.
   * @param {NodeProcess} process
   * @param {{ armed?: object }} [settings] - the kill point, for `Trap.arm`
   */
  async run(process, { armed } = {}) {
    await super.run(process, { armed }).catch((error) => {
      if (error.code === 'KILLED' && armed !== undefined) return
      throw new Error(`${process.id} didn't start: ${error.code}: ${error.message}`)
    })
  }

  /** @param {NodeProcess} process - may be dead already */
  async kill(process) {
    process.end()
    await this.death(process)
  }

  /** @param {NodeProcess} process */
  death({ id, incarnation }) {
    return this.until(`${id} to be killed`, () => incarnation.signalCode === 'SIGKILL')
  }

  /** Returns the last answered commands of each client, for `retry`. */
  lastCalls() {
    return this.#clients.map((client) => ({ client, calls: client.lastCalls(RETRIES) }))
  }

  /**
   * Checks that a process answers these commands as they were answered the first time.
   * @param {NodeProcess} process
   * @param {ReturnType<Cluster['lastCalls']>} lastCalls
   */
  async retry(process, lastCalls) {
    const retryOne = async (client, call) => {
      let outcome
      const isSettled = async () => (outcome = await client.retry(process, call)) !== 'failed'
      await this.until(`${process.id} to answer ${call.command} again`, isSettled)
      if (outcome !== 'forgotten') this.retries += 1
      if (outcome === 'skipped') this.skipped += 1
    }
    await Promise.all(lastCalls.flatMap(({ client, calls }) => calls.map((call) => retryOne(client, call))))
  }

  /** Checks that every node holds the answered commands, each once and at the position of its answer, and no others. */
  async compare() {
    const least = new Map([...this.#chains].map(([part, { highest }]) => [part, highest]))
    const read = async (process) => ({ id: process.id, parts: await process.ask('read', { timeoutMs: PATIENCE_MS }) })
    const replicas = await Promise.all(this.processes.map(read))
    // Wait for one more answer per client, because the nodes may have applied commands whose answers are still in
    // flight.
    const before = this.#clients.map(({ answered }) => answered)
    const isAnswered = () => this.#isOver || this.#clients.every(({ answered }, at) => answered > before[at])
    await this.until('an answer for each client', isAnswered)
    for (const [part, chain] of this.#chains) {
      const states = replicas.map(({ id, parts }) => ({ id, ...parts[part] }))
      for (const { id, length, hash } of states.sort((one, other) => one.length - other.length)) {
        if (length < least.get(part)) {
          throw new Error(`'${part}' on ${id} holds ${length} commands, but ${least.get(part)} were acknowledged`)
        }
        if (hash !== chain.hashAt(length)) {
          throw new Error(`'${part}' on ${id} isn't the result of the first ${length} acknowledged commands`)
        }
      }
    }
  }

  /** Waits for the clients to finish, then compares the nodes' states once more. */
  async finish() {
    this.#isOver = true
    let isIdle = false
    void this.#work.then(() => (isIdle = true))
    await this.until('the last answers', () => isIdle)
    await this.compare()
  }
}
