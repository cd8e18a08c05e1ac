// Manages the processes of an `openCluster` application as they start and stop. Each can run any release and has its
// own directory. Every ready process has a client that writes new keys through it and never retries, so rejected and
// lost writes both show up.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { NodeProcess } from '../../support/node-process.mjs'
import { ROOT } from '../../upgrade/release.mjs'
import { poll } from '../../../support/poll.mjs'

const PROGRAM = fileURLToPath(new URL('./program.mjs', import.meta.url))
/** Interval between a client's writes, and between polls. */
const PACE_MS = 50
/**
 * Only a stalled cluster takes this long, even on a slow machine. An unresponsive voter is replaced after half this
 * time.
 */
const PATIENCE_MS = 60_000

export class AppProcesses {
  /** Errors of writes that failed in processes that were not being stopped. */
  refusals = []
  /** Longest gap between two acknowledged writes, across all clients. */
  longestPauseMs = 0
  /** Longest time from calling `close` until the process exited. */
  longestCloseMs = 0
  #processes = new Map()
  #acknowledged = []
  #lastKey = 0
  #lastWriteAt = null
  #hasEnded = false
  #directory
  #log
  #optionsOf

  /** @param optionsOf - returns the `openCluster` options for a process, given the folder of its release */
  constructor(directory, optionsOf = () => ({})) {
    this.#directory = directory
    this.#log = join(directory, 'log')
    this.#optionsOf = optionsOf
    mkdirSync(directory, { recursive: true })
    writeFileSync(this.#log, '')
  }

  get running() {
    return [...this.#processes.values()].filter(({ isUp }) => isUp).map(({ id }) => id)
  }

  get writes() {
    return this.#acknowledged.length
  }

  /** What all processes have logged above the level `info`. */
  get warnings() {
    return readFileSync(this.#log, 'utf8').match(/(?<=^\S+ )(warn|error) .*/gm) ?? []
  }

  /** Number of committed configuration entries. */
  get configurations() {
    return new Set(readFileSync(this.#log, 'utf8').match(/(?<=Configuration committed .*"index":)\d+/g)).size
  }

  /** Bootstraps the cluster. Like `add` and `start`, it resolves when the processes are ready. */
  async bootstrap(ids, { release = ROOT } = {}) {
    const founders = ids.map((id) => this.#make(id))
    await Promise.all(founders.map((each) => this.#listen(each, release)))
    const members = Object.fromEntries(founders.map(({ id, address }) => [id, address]))
    await Promise.all(founders.map((each) => this.#run(Object.assign(each, { place: { members, hasDisk: true } }))))
  }

  /** Adds a process with a new id. It joins through the newest process, which a deployment stops last. */
  async add(id, { release = ROOT, hasDisk = true, address, through = this.running.at(-1) } = {}) {
    const process = this.#make(id)
    process.address = address ?? process.address
    await this.#listen(process, release)
    process.place = { join: this.addressOf(through), listen: process.address, hasDisk }
    await this.#run(process)
  }

  /**
   * Restarts a process with the same address, options and directory.
   * @param until - `isServed` if the process won't become ready because the cluster has no fault tolerance
   */
  async start(id, { release, until } = {}) {
    const process = this.#processes.get(id)
    await this.#listen(process, release ?? process.args[0])
    await this.#run(process, until)
  }

  /** Closes a process, and resolves when it has exited on its own. */
  async close(id) {
    const began = performance.now()
    const late = new AbortController()
    const complain = () => Promise.reject(new Error(`${id} doesn't end for ${PATIENCE_MS / 1_000} s`))
    await Promise.race([this.#processes.get(id).stop(), pause(PATIENCE_MS, null, late).then(complain)])
    late.abort()
    this.longestCloseMs = Math.max(this.longestCloseMs, performance.now() - began)
  }

  kill(id) {
    return this.#processes.get(id).kill()
  }

  /** Calls a handler of program.mjs. */
  ask(id, type, args) {
    return this.#processes.get(id).ask(type, args)
  }

  loseDisk(id) {
    rmSync(this.#processes.get(id).directory, { recursive: true })
  }

  addressOf(id) {
    return this.#processes.get(id).address
  }

  /** Resolves with the leader's view once no membership change is in progress and `isReached` accepts the view. */
  async until(what, isReached = () => true) {
    let last
    const find = async () => {
      const looks = await Promise.all(this.running.map((id) => this.#look(id)))
      last = looks.find(({ role }) => role === 'leader') ?? last
      return looks.includes(last) && !last.isChanging && isReached(last) && last
    }
    return await this.#until(() => `${what}; the leader saw ${JSON.stringify(last)}`, find)
  }

  async makeLeader(id) {
    const find = async () => {
      const leader = this.#processes.get((await this.until('a leader')).id)
      // An election may interfere; then retry with the next leader.
      if (leader.id !== id) await leader.ask('transfer', { to: id }).catch(() => {})
      return leader.id === id
    }
    await this.#until(() => `${id} to lead`, find)
  }

  /**
   * Resolves when a write that started after this call is acknowledged. Relies on each client having only one write in
   * flight.
   */
  async newWrite() {
    const goal = this.writes + this.#processes.size + 1
    const isReached = () => this.writes >= goal
    await this.#until(() => 'a write', isReached)
  }

  /** Returns the largest number of acknowledged writes that any running process is missing. */
  async lost() {
    await this.newWrite()
    const acknowledged = [...this.#acknowledged]
    const lostIn = async (id) => {
      const keys = new Set(await this.#processes.get(id).ask('keys', { timeoutMs: PATIENCE_MS }))
      return acknowledged.filter((key) => !keys.has(key)).length
    }
    return Math.max(...(await Promise.all(this.running.map(lostIn))))
  }

  /** Terminates all processes permanently, whatever their state. */
  end() {
    this.#hasEnded = true
    for (const process of this.#processes.values()) process.end()
  }

  #make(id) {
    const process = new NodeProcess({ id, directory: this.#directory, program: PROGRAM })
    this.#processes.set(id, process)
    return process
  }

  async #listen(process, release) {
    if (this.#hasEnded) throw new Error('the fleet has ended')
    process.args = [release]
    await process.listen()
  }

  async #run(process, until = 'ready') {
    await process.run({ ...this.#optionsOf(process.args[0]), ...process.place, log: this.#log })
    let last
    const isReady = async () => {
      last = await this.#look(process.id)
      return last[until]
    }
    await this.#until(() => `${process.id} to be ready; it saw ${JSON.stringify(last)}`, isReady)
    void this.#write(process)
  }

  async #look(id) {
    const { configuration, ...look } = await this.#processes.get(id).ask('look')
    const having = (wanted) => configuration.members.filter(({ suffrage }) => suffrage === wanted).map(({ id }) => id)
    const isChanging = configuration.votersOutgoing.length > 0
    const { stateVersion } = configuration
    return { ...look, id, isChanging, stateVersion, voters: having('voter'), others: having('learner') }
  }

  async #write(process) {
    while (process.isUp) {
      const key = String(++this.#lastKey)
      try {
        await process.ask('write', { key })
        const now = performance.now()
        this.longestPauseMs = Math.max(this.longestPauseMs, now - (this.#lastWriteAt ?? now))
        this.#lastWriteAt = now
        this.#acknowledged.push(key)
      } catch (error) {
        if (process.isUp && !this.#hasEnded) this.refusals.push(`${process.id}: ${error.message}`)
      }
      await pause(PACE_MS)
    }
  }

  #until(what, find) {
    const description = () => `${what()}\n${this.warnings.slice(-10).join('\n')}`
    const check = () => {
      if (this.#hasEnded) throw new Error(`the processes ended while waiting for ${description()}`)
      return find()
    }
    return poll(check, { description, timeoutMs: PATIENCE_MS, intervalMs: PACE_MS, retryOnError: false })
  }
}
