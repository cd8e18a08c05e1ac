// Runs three processes of node.mjs and their clients.
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { ForkedCluster } from '../support/forked-cluster.mjs'
import { NodeProcess } from '../support/node-process.mjs'
import { History } from './history.mjs'
import { Operations } from './operations.mjs'

const PROGRAM = fileURLToPath(new URL('./node.mjs', import.meta.url))
const CLIENTS_PER_PROCESS = 3
/** The client number for calls that the fault injector makes itself. */
const PROBE_CLIENT = 0
/** How long a client waits after a failed call, or while its process is down. */
const BACKOFF_MS = 20
/** Timeout for each wait. Only a stalled cluster reaches it, even on a slow machine. */
const PATIENCE_MS = 120_000

export class Cluster extends ForkedCluster {
  history = new History()
  #isOver = false
  #clients = []

  /**
   * @param {{ directory: string, store: string, consistency: string }} options
   * @param {import('../../../dist/testing/base/prng.js').SimulationRandom} random
   */
  constructor({ directory, store, consistency }, random) {
    const processes = ['a', 'b', 'c'].map((id) => new NodeProcess({ id, directory, program: PROGRAM }))
    super(processes, { settings: { store, consistency }, polling: { timeoutMs: PATIENCE_MS }, exitsOnlyByKill: true })
    this.operations = new Operations(random)
  }

  /** Bootstraps the cluster and starts the clients. */
  async bootstrap() {
    await super.bootstrap()
    await this.leader()
    const homes = this.processes.flatMap((process) => Array(CLIENTS_PER_PROCESS).fill(process))
    this.#clients = homes.map((process, at) => this.#work(process, at + 1).catch((error) => this.end(error)))
  }

  run(process) {
    return super.run(process, { members: Object.fromEntries(this.members.map(({ id, address }) => [id, address])) })
  }

  /** Resolves once each of these processes has acknowledged `count` more writes. */
  async writes(processes, count) {
    const goals = processes.map((process) => this.history.writesBy(process) + count)
    const isReached = () => processes.every((process, at) => this.history.writesBy(process) >= goals[at])
    await this.until(`${count} writes on ${processes.map(({ id }) => id).join(', ')}`, isReached)
  }

  /** Makes one database call on a process and records it in the history. The call may fail. */
  call(process, input) {
    return this.history.call(process, PROBE_CLIENT, input)
  }

  /** Repeats a call until it is answered. */
  async callUntilAnswered(process, input) {
    await this.until(
      `${process.id} to answer ${input.type}`,
      async () => (await this.call(process, input)) !== undefined,
    )
  }

  /**
   * Reads the key groups from number `first` onwards on every process, so that the history shows what each replica
   * holds.
   */
  async scanFrom(first) {
    const scans = this.operations.scansFrom(first)
    const scan = async (process) => {
      for (const input of scans) await this.callUntilAnswered(process, input)
    }
    await Promise.all(this.processes.map(scan))
  }

  /** Waits for the clients to finish, then reads all keys once more. */
  async finish() {
    this.#isOver = true
    let isIdle = false
    void Promise.all(this.#clients).then(() => (isIdle = true))
    await this.until('the last answers', () => isIdle)
    await this.scanFrom(0)
  }

  async #work(process, client) {
    while (!this.#isOver && !this.hasEnded) {
      const output = process.isUp ? await this.#operate(process, client) : undefined
      if (output === undefined) await pause(BACKOFF_MS)
    }
  }

  async #operate(process, client) {
    const input = this.operations.next()
    const output = await this.history.call(process, client, input)
    if (input.type !== 'snapshot' || output === undefined) return output
    return await this.history.call(process, client, this.operations.conditionalOn(input, output))
  }
}
