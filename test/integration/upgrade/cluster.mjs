// Three or more processes, each on either release, and clients that write through all of them. Each client retries a
// sequence number on any node until it is acknowledged, so the final counts must equal the acknowledged writes.
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { ForkedCluster } from '../support/forked-cluster.mjs'
import { NodeProcess } from '../support/node-process.mjs'
import { SessionClient } from '../support/session-client.mjs'

const PROGRAM = fileURLToPath(new URL('./node.mjs', import.meta.url))
const IDS = ['a', 'b', 'c']
const CLIENTS = 8
const CLIENT_TIMINGS = { openMs: 500, writeMs: 500, retryMs: 5, idleMs: 5 }
/** Only a stalled cluster takes this long, even on a slow machine. */
const PATIENCE_MS = 60_000

export class Cluster extends ForkedCluster {
  /** Number of acknowledged writes. */
  writes = 0
  /** Largest number of one client's acknowledged writes that any node failed to count. */
  lost = 0
  /** Largest number of writes that any node counted beyond what one client sent. */
  doubled = 0
  /** Writes that got another write's result. */
  wrongResults = 0
  longestGapMs = 0
  #createProcess
  #clients
  #work
  #isOver = false
  #lastWriteAt = null
  #startCount = 0

  /**
   * @param settings - for `start` of node.mjs
   * @param program - runs instead of node.mjs, and answers the same calls
   */
  constructor({ directory, release, settings = {}, program = PROGRAM }) {
    const createProcess = (member) => new NodeProcess({ id: member.id, directory, program, args: [member.release] })
    const processes = IDS.map((id) => createProcess({ id, release }))
    super(processes, { settings, polling: { timeoutMs: PATIENCE_MS, intervalMs: 5, pause: (ms) => this.pause(ms) } })
    this.#createProcess = createProcess
    const options = {
      ...CLIENT_TIMINGS,
      processes,
      hasEnded: () => this.hasEnded,
      onWrite: (write) => this.#recordWrite(write),
    }
    this.#clients = Array.from({ length: CLIENTS }, (_, at) => new SessionClient(`client-${at}`, options))
  }

  /** Bootstraps the cluster and starts the clients. */
  async bootstrap() {
    await super.bootstrap()
    this.#work = Promise.all(this.#clients.map((client) => client.work(() => this.#isOver)))
    // The next wait reports the error.
    this.#work.catch(() => {})
  }

  /** Stops a process gracefully, and restarts it on the same disk with another release. */
  async change(process, release) {
    await process.stop()
    process.args = [release]
    await this.start(process)
  }

  /** Starts a process with an empty disk, and has `caller` add it. The clients then use it too. */
  async add({ id, release, caller }) {
    const process = this.#createProcess({ id, release })
    this.processes.push(process)
    await process.listen()
    // It is ready only once it has been added.
    const [suffrage] = await Promise.all([
      caller.ask('addMember', { id, address: process.address, timeoutMs: PATIENCE_MS }),
      this.run(process, { bootstrap: undefined }),
    ])
    return { process, suffrage }
  }

  /** Rejects as soon as a client fails. */
  async pause(ms) {
    await Promise.race([this.#work, pause(ms)])
  }

  /**
   * Resolves when a write that started after this call is acknowledged. Relies on each client having only one write in
   * flight.
   */
  async newWrite() {
    const goal = this.writes + CLIENTS + 1
    await this.until('a successful write', () => this.writes >= goal)
  }

  /** Waits until each node has caught up, and compares its counts with what the clients know. */
  async compare() {
    for (const process of this.processes) {
      for (const client of this.#clients) {
        const least = client.acknowledged
        const count = await process.ask('read', { id: client.id, timeoutMs: PATIENCE_MS })
        const most = client.acknowledged + (this.#isOver ? 0 : 1)
        this.lost = Math.max(this.lost, least - count)
        this.doubled = Math.max(this.doubled, count - most)
      }
    }
  }

  /** Lets the clients finish, and compares a last time. */
  async finish() {
    await this.newWrite()
    this.#isOver = true
    await this.#work
    await this.compare()
  }

  async run(process, settings) {
    const before = this.#startCount
    await super.run(process, settings)
    process.readyAt = Date.now()
    const count = await process.ask('startCount')
    if (count === null) return
    if (count <= before) this.wrongResults += 1
    this.#startCount = Math.max(this.#startCount, count)
  }

  #recordWrite({ sequence, result }) {
    if (result !== sequence) this.wrongResults += 1
    const now = performance.now()
    this.longestGapMs = Math.max(this.longestGapMs, now - (this.#lastWriteAt ?? now))
    this.#lastWriteAt = now
    this.writes += 1
  }
}
