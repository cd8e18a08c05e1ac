// The rounds of `npm run crash -- --state-kills`. Each kills one node at a kill point, and perhaps the other two right
// afterwards, then restarts them and checks the states and the answers to retries.
import { setTimeout as pause } from 'node:timers/promises'
import { PATIENCE_MS } from './cluster.mjs'
import { KILL_POINTS } from './kill-points.mjs'

/**
 * The probability that a round kills all nodes, and the probability that it kills a node again while that node repeats
 * a restore at startup.
 */
const ALL_CHANCE = 0.3
const AGAIN_CHANCE = 0.5
/**
 * Maximum random delay before a node is killed or its kill point is enabled, so that kills fall anywhere between two
 * checkpoints.
 */
const LONGEST_WAIT_MS = 400
/** The maximum number of new attempts if a lagging node catches up without reaching the kill point. */
const MAX_MISSES = 5
/**
 * An upper bound on how far a killed node's log can extend beyond the others': one command per client, plus a few
 * entries.
 */
const IN_FLIGHT_ENTRIES = 30

/** @typedef {import('../support/node-process.mjs').NodeProcess} NodeProcess */
/** @typedef {import('./kill-points.mjs').KillPoint} KillPoint */

export class Rounds {
  /** For each kill point, the number of kills: in total, of all nodes together, and during startup. */
  counts = KILL_POINTS.map(({ name }) => ({ point: name, kills: 0, ofAll: 0, atStart: 0 }))
  #cluster
  #random
  /** The kill points that remain before the list is reshuffled. */
  #points = []

  /**
   * @param {import('./cluster.mjs').Cluster} cluster
   * @param {import('../../../dist/testing/base/prng.js').SimulationRandom} random
   */
  constructor(cluster, random) {
    this.#cluster = cluster
    this.#random = random
  }

  /** @param {(description: string) => void} onBegin */
  async next(onBegin) {
    const cluster = this.#cluster
    const random = this.#random
    if (this.#points.length === 0) this.#points = random.shuffle(KILL_POINTS)
    const point = this.#points.pop()
    const leader = await cluster.leader()
    // Choose the victim by role, so that a seed means the same whichever node won the elections.
    const [victim, ...others] = random.shuffle([leader, ...cluster.processes.filter((each) => each !== leader)])
    const killed = random.chance(ALL_CHANCE) ? [victim, ...others] : [victim]
    const isKilledAgain = point.recursAtStart === true && random.chance(AGAIN_CHANCE)
    const armed = { point: point.name, seed: random.integer(0, 2 ** 30), misses: 0 }
    const role = victim === leader ? 'leader' : 'follower'
    onBegin(`${point.name}, ${role} ${victim.id}${killed.length > 1 ? ', then the others' : ''}`)

    await pause(random.between(0, LONGEST_WAIT_MS))
    await this.#kill(victim, { cause: point.cause, armed, others })
    await Promise.all(killed.slice(1).map((each) => cluster.kill(each)))
    const lastCalls = cluster.lastCalls()
    const counts = this.counts.find((each) => each.point === point.name)
    counts.kills += 1
    if (killed.length > 1) counts.ofAll += 1
    if (isKilledAgain) {
      await cluster.start(victim, { armed })
      await this.#cluster.death(victim)
      counts.atStart += 1
    }

    await Promise.all(killed.map((each) => cluster.start(each)))
    await Promise.all([cluster.compare(), ...killed.map((each) => cluster.retry(each, lastCalls))])
  }

  /** Kills the victim at the kill point, and resolves once it has exited. */
  async #kill(victim, { cause, armed, others }) {
    if (cause === 'timer') return await this.#cluster.kill(victim)
    if (cause === 'transfer') return await this.#killInTransfer(victim, { armed, others })
    await victim.ask('arm', { armed }).catch(unlessKilled)
    if (cause === 'backup') await victim.ask('backUp', { timeoutMs: PATIENCE_MS }).catch(unlessKilled)
    await this.#cluster.death(victim)
  }

  async #killInTransfer(victim, { armed, others }) {
    for (let misses = 0; misses <= MAX_MISSES; misses++) {
      await this.#cluster.kill(victim)
      await this.#compactPastLast(others)
      await this.#cluster.start(victim, { armed: { ...armed, misses } })
      const hasCaughtUp = await victim.ask('read', { timeoutMs: PATIENCE_MS }).catch(unlessKilled)
      if (hasCaughtUp === undefined) return await this.#cluster.death(victim)
    }
    throw new Error(`${victim.id} caught up ${MAX_MISSES + 1} times without reaching the kill point`)
  }

  /** Makes these nodes compact their logs past the end of the stopped node's log, so that it needs a snapshot. */
  async #compactPastLast(processes) {
    const statuses = await Promise.all(processes.map((each) => each.ask('status')))
    const goal = Math.max(...statuses.map(({ lastIndex }) => lastIndex)) + IN_FLIGHT_ENTRIES
    const compact = (process) =>
      this.#cluster.until(`${process.id} to compact its log past index ${goal}`, async () => {
        const { firstIndex, lastIndex } = await process.ask('status')
        if (firstIndex > goal) return true
        if (lastIndex > goal) await process.ask('compact')
        await pause(50)
      })
    await Promise.all(processes.map(compact))
  }
}

function unlessKilled(error) {
  if (error.code !== 'KILLED') throw error
}
