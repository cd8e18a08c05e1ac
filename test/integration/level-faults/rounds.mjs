// The rounds of `npm run crash -- --level-faults`. Each injects one fault under load, and repairs it. A fault lasts for
// a number of writes, not for a time, so a slow machine covers as much as a fast one.

/**
 * The faults, injected in this order the first time and in random order afterwards. A fault with `isLong` lasts until
 * the affected node needs a snapshot.
 */
const FAULTS = [
  { name: 'partition', isLong: false },
  { name: 'kill', isLong: true },
  { name: 'one-way partition', isLong: true },
  { name: 'pause', isLong: false },
  { name: 'kill of all', isLong: false },
  { name: 'kill', isLong: false },
]
/** Probability that a fault without `isLong` also lasts until the victim needs a snapshot. */
const LONG_CHANCE = 0.3
/** Range for the number of writes that each running node acknowledges during a fault and between two faults. */
const WRITES = { least: 3, most: 15 }
/** An upper bound on how far the faulty node's log can extend beyond the other nodes' logs. */
const IN_FLIGHT_ENTRIES = 20

export class Rounds {
  counts = { kills: 0, partitions: 0, pauses: 0, snapshotsInstalled: 0 }
  /** The number of rounds that have begun. */
  number = 0
  #cluster
  #random
  /** The faults that remain to be injected before the list is reshuffled. */
  #faults = [...FAULTS]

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
    this.number += 1
    if (this.#faults.length === 0) this.#faults = random.shuffle(FAULTS)
    const fault = this.#faults.shift()
    const firstGroup = cluster.operations.currentGroup
    await this.#someWrites(cluster.processes)
    const leader = await cluster.leader()
    // Choose the victim by role, so that a seed means the same whichever node won the elections.
    const victim = random.chance(0.5) ? leader : random.pick(cluster.processes.filter((each) => each !== leader))
    const others = cluster.processes.filter((each) => each !== victim)
    const scene = { victim, others, isLong: fault.isLong || random.chance(LONG_CHANCE) }
    const target = `${victim === leader ? 'leader' : 'follower'} ${victim.id}${scene.isLong ? ', long' : ''}`
    onBegin(fault.name === 'kill of all' ? fault.name : `${fault.name}, ${target}`)

    if (fault.name === 'kill') await this.#kill([victim], () => this.#continueWithout(scene))
    else if (fault.name === 'kill of all') await this.#kill(cluster.processes)
    else if (fault.name === 'pause') await this.#pause(scene)
    else await this.#partition(scene, { isOneWay: fault.name === 'one-way partition' })

    await cluster.scanFrom(firstGroup)
    for (const process of cluster.processes) this.counts.snapshotsInstalled += await process.ask('takeInstalledCount')
  }

  async #kill(victims, whileDown) {
    for (const victim of victims) victim.end()
    await this.#cluster.until('the killed processes to exit', () => victims.every(({ isUp }) => !isUp))
    this.counts.kills += victims.length
    await whileDown?.()
    await Promise.all(victims.map((victim) => this.#cluster.start(victim)))
  }

  async #pause(scene) {
    scene.victim.sigstop()
    this.counts.pauses += 1
    await this.#continueWithout(scene)
    // Send the read before resuming the paused node, which may still believe that it is the leader.
    const read = this.#cluster.call(scene.victim, await this.#writeUnseen(scene))
    scene.victim.sigcont()
    await read
  }

  /**
   * Partitions the victim from the others. In a one-way partition it can still send, so its writes may be applied
   * without its knowledge.
   */
  async #partition(scene, { isOneWay }) {
    const { victim, others } = scene
    if (!isOneWay) await victim.ask('disconnect', { ids: others.map(({ id }) => id) })
    await Promise.all(others.map((each) => each.ask('disconnect', { ids: [victim.id] })))
    this.counts.partitions += 1
    const probe = async () => this.#cluster.call(victim, await this.#writeUnseen(scene))
    await Promise.all([this.#continueWithout(scene), probe()])
    await Promise.all(this.#cluster.processes.map((each) => each.ask('disconnect', { ids: [] })))
  }

  /**
   * Writes a new key that the faulty node can't have received. Returns a read of that key, which would expose a stale
   * replica.
   */
  async #writeUnseen({ others }) {
    const target = { group: `round-${this.number}/`, key: 'a' }
    await this.#cluster.callUntilAnswered(others[0], { type: 'put', ...target, value: 'new' })
    return { type: 'get', ...target }
  }

  async #continueWithout({ others, isLong }) {
    const statuses = () => Promise.all(others.map((each) => each.ask('status')))
    const goal = Math.max(...(await statuses()).map(({ lastIndex }) => lastIndex)) + IN_FLIGHT_ENTRIES
    await this.#someWrites(others)
    if (!isLong) return
    const isCompacted = async () => (await statuses()).every(({ firstIndex }) => firstIndex > goal)
    await this.#cluster.until(`the logs to be compacted past index ${goal}`, isCompacted)
  }

  #someWrites(processes) {
    return this.#cluster.writes(processes, this.#random.integer(WRITES.least, WRITES.most))
  }
}
