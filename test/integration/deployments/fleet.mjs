// Processes of an application on `openCluster`, each of any release and with a directory of its own, which come and go. Each one that is
// ready has a client that writes new keys through it, and never tries again: so a refusal shows, and so does a lost write.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { NodeProcess } from '../node-process.mjs'
import { ROOT } from '../upgrade/release.mjs'

const PROGRAM = fileURLToPath(new URL('./program.mjs', import.meta.url))
/** Between two writes of a client, and between two looks. */
const PACE_MS = 50
/** Only a cluster that stands still takes so long, also on a slow machine. A silent voter is replaced after half of it. */
const PATIENCE_MS = 60_000

export class Fleet {
  /** Why writes failed in processes that nobody had told to end. */
  refusals = []
  /** Between two acknowledged writes, of whichever clients. */
  longestPauseMs = 0
  /** From the call of `close` to the end of the process. */
  longestCloseMs = 0
  #processes = new Map()
  #acknowledged = []
  #lastKey = 0
  #lastWriteAt = null
  #hasEnded = false
  #directory
  #log
  #options

  /** @param options - of `openCluster`, for all */
  constructor(directory, options = {}) {
    this.#directory = directory
    this.#log = join(directory, 'log')
    this.#options = options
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

  /** How many entries have changed the configuration. */
  get configurations() {
    return new Set(readFileSync(this.#log, 'utf8').match(/(?<=Configuration committed .*"index":)\d+/g)).size
  }

  /** Resolves when all are ready, as the next two do. */
  async found(ids, { release = ROOT } = {}) {
    const founders = ids.map((id) => this.#make(id))
    await Promise.all(founders.map((each) => this.#listen(each, release)))
    const members = Object.fromEntries(founders.map(({ id, address }) => [id, address]))
    await Promise.all(founders.map((each) => this.#run(Object.assign(each, { place: { members, hasDisk: true } }))))
  }

  /** Under a new name. It asks the youngest process, which a deployment stops last. */
  async add(id, { release = ROOT, hasDisk = true, address, through = this.running.at(-1) } = {}) {
    const process = this.#make(id)
    process.address = address ?? process.address
    await this.#listen(process, release)
    process.place = { join: this.addressOf(through), listen: process.address, hasDisk }
    await this.#run(process)
  }

  /**
   * Again, with its address, its options and what its directory holds.
   * @param until - `isServed` where it won't be ready, because the cluster bears no loss
   */
  async start(id, { release, until } = {}) {
    const process = this.#processes.get(id)
    await this.#listen(process, release ?? process.args[0])
    await this.#run(process, until)
  }

  /** Resolves when the process has ended by itself. */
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

  /** Resolves with what the leader sees, once no change is under way and that is as `isReached` wants it. */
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
      // An election may get in the way. Then the next leader is asked.
      if (leader.id !== id) await leader.ask('transfer', { to: id }).catch(() => {})
      return leader.id === id
    }
    await this.#until(() => `${id} to lead`, find)
  }

  /** Resolves when a write that began after this call is acknowledged: each client has only one under way. */
  async newWrite() {
    const goal = this.writes + this.#processes.size + 1
    const isReached = () => this.writes >= goal
    await this.#until(() => 'a write', isReached)
  }

  /** Of the acknowledged writes, the most that some running process lacks. */
  async lost() {
    await this.newWrite()
    const acknowledged = [...this.#acknowledged]
    const lostIn = async (id) => {
      const keys = new Set(await this.#processes.get(id).ask('keys', { timeoutMs: PATIENCE_MS }))
      return acknowledged.filter((key) => !keys.has(key)).length
    }
    return Math.max(...(await Promise.all(this.running.map(lostIn))))
  }

  /** For good, in whatever state it is. */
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
    await process.run({ ...this.#options, ...process.place, log: this.#log })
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
    return { ...look, id, isChanging, voters: having('voter'), others: having('learner') }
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

  async #until(what, find) {
    for (const limit = performance.now() + PATIENCE_MS; performance.now() < limit && !this.#hasEnded; ) {
      const found = await find()
      if (found) return found
      await pause(PACE_MS)
    }
    throw new Error(`waited ${PATIENCE_MS / 1_000} s for ${what()}\n${this.warnings.slice(-10).join('\n')}`)
  }
}
