// Faults injected while clients read and write. Each starts with a leader that holds a lease, and ends with no paused
// node, no partition and the initial timings. The waits only make a fault more likely to expose a bug; the history
// decides whether a read was stale.
import { setTimeout as pause } from 'node:timers/promises'
import { holdsLease, settled, settledWithin, statusOf, TIMINGS } from './cluster.mjs'

const BURST = 20
/** Longer than any wait in a fault, for nodes that must keep their view of who the leader is. */
const PATIENT = Object.freeze({ electionTimeoutMs: 2_000, heartbeatIntervalMs: 60 })
/** Longer than it takes to start processes, on a busy machine too. */
const ENDURING = Object.freeze({ electionTimeoutMs: 5_000, heartbeatIntervalMs: 60 })
const QUICK = Object.freeze({ electionTimeoutMs: 150, heartbeatIntervalMs: 50 })
const SLOW = Object.freeze({ electionTimeoutMs: 600, heartbeatIntervalMs: 200 })
/** How long to watch for an election that a lease should prevent, with a margin for slow machines. */
const WITHIN_LEASE_MS = 900

export class Faults {
  counts = { stops: 0, suspends: 0, takeovers: 0, kills: 0, reconfigurations: 0, transfers: 0 }
  #cluster
  #history

  constructor(cluster, history) {
    this.#cluster = cluster
    this.#history = history
  }

  /** Returns all faults by name, in the order in which they are injected. */
  all() {
    return {
      stopsTheLeader: () => this.#stopsTheLeader(),
      stopsTheLeaderAlone: () => this.#stopsTheLeader({ isCut: true }),
      suspendsTheLeader: () => this.#suspendsTheLeader(),
      stopsAVoter: () => this.#stopsAVoter(),
      stopsForAMoment: () => this.#stopsForAMoment(),
      reconfiguresEachDifferently: () => this.#reconfiguresEachDifferently(),
      reconfiguresInTheWrongOrder: () => this.#reconfiguresInTheWrongOrder(),
      stopsTheLeaderWithinItsLease: () => this.#stopsTheLeaderWithinItsLease(),
      transfers: () => this.#transfers(),
      killsVoters: () => this.#killsVoters(),
    }
  }

  /**
   * Pauses the leader until another node leads and has written every key. With `isCut`, the old leader resumes in a
   * partition with one follower that still recognizes it and forwards reads to it, so it can't learn of the new leader.
   */
  async #stopsTheLeader({ isCut = false, leader: chosen } = {}) {
    const leader = chosen ?? (await this.#cluster.leaseholder())
    const [believer] = this.#cluster.others(leader, this.#cluster.suspendable)
    const side = isCut ? [leader, believer] : [leader]
    if (isCut) await this.#cluster.reconfigure([believer], PATIENT)
    const early = this.#bursts(side)
    this.#stop(leader)
    const rest = this.#cluster.others(...side)
    if (isCut) await this.#cluster.cut(rest, side)
    const next = await settled(() => this.#cluster.findLeader(rest))
    await this.#history.writeAll(next)
    this.counts.takeovers += 1
    await this.#wakes({ leader, side, isCut })
    await early
  }

  /** Suspends the leader, so that its monotonic clock shows almost no elapsed time. */
  async #suspendsTheLeader() {
    const { suspendable } = this.#cluster
    await settled(async () => {
      const leader = await this.#cluster.leaseholder()
      if (leader === suspendable) return true
      await leader.ask('transfer', { to: suspendable.id, timeoutMs: 1_000 }).catch(() => {})
      return false
    })
    this.counts.suspends += 1
    await this.#stopsTheLeader({ isCut: true, leader: suspendable })
  }

  /**
   * Pauses a voter while reads queue up for it. It serves them on resuming, although they were sent long after its last
   * contact with the leader.
   */
  async #stopsAVoter() {
    const leader = await this.#cluster.leaseholder()
    const voter = oneOf(this.#cluster.others(leader))
    const early = this.#bursts([voter])
    this.#stop(voter)
    const endsAt = performance.now() + 2 * TIMINGS.electionTimeoutMs
    do await this.#history.writeAll(leader)
    while (performance.now() < endsAt)
    const late = this.#bursts([voter])
    voter.sigcont()
    await Promise.all([early, late])
  }

  /** Pauses the leader for about one lease, so that it resumes just as candidates request votes. */
  async #stopsForAMoment() {
    for (let times = 0; times < 3; times += 1) {
      const leader = await this.#cluster.leaseholder()
      const early = this.#bursts([leader])
      this.#stop(leader)
      await pause(TIMINGS.electionTimeoutMs * (0.3 + Math.random()))
      const late = this.#bursts([leader])
      leader.sigcont()
      await Promise.all([early, late])
    }
  }

  /** Gives the nodes random timings one by one, so that they differ for a while, then pauses the leader. */
  async #reconfiguresEachDifferently() {
    for (const each of this.#cluster.processes) {
      await this.#reconfigure([each], oneOf([QUICK, TIMINGS, SLOW, PATIENT]))
      await this.#moreReads(50)
    }
    const leader = await settledWithin(2_000, () => this.#cluster.findLeader(this.#cluster.processes, holdsLease))
    if (leader !== null) {
      const burst = this.#bursts(this.#cluster.processes)
      this.#stop(leader)
      await settledWithin(PATIENT.electionTimeoutMs, () => this.#cluster.findLeader(this.#cluster.others(leader)))
      const late = this.#bursts([leader])
      leader.sigcont()
      await Promise.all([burst, late])
    }
    await this.#cluster.heal()
  }

  /**
   * Shortens timeouts before heartbeats: followers campaign against a live leader, and only their lease promises hold
   * them back.
   */
  async #reconfiguresInTheWrongOrder() {
    await this.#reconfigure(this.#cluster.processes, SLOW)
    const leader = await this.#cluster.leaseholder()
    for (const each of this.#cluster.others(leader)) {
      await this.#reconfigure([each], QUICK)
      await this.#moreReads(50)
    }
    await this.#moreReads(200)
    await this.#reconfigure([leader], QUICK)
    await this.#moreReads(50)
    await this.#cluster.heal()
  }

  /** Pauses the leader for longer than its voters' election timeout, but resumes it while its lease is still valid. */
  async #stopsTheLeaderWithinItsLease() {
    const leader = await this.#longLease()
    const rest = this.#cluster.others(leader)
    await this.#reconfigure(rest, QUICK)
    this.#stop(leader)
    await this.#cluster.cut(rest, [leader])
    await this.#writesOfUsurper(rest)
    await this.#wakes({ leader, side: [leader], isCut: true })
  }

  async #transfers() {
    const leader = await this.#cluster.leaseholder()
    const target = oneOf(this.#cluster.others(leader))
    const early = this.#bursts([leader, target])
    const transfer = leader.ask('transfer', { to: target.id, timeoutMs: 1_000 }).catch(() => {})
    const late = this.#bursts([leader, target])
    await Promise.all([transfer, early, late])
    this.counts.transfers += 1
    await this.#transfersUnheard()
  }

  /**
   * Transfers leadership while the old leader can't hear from the new one. Its lease must end when it starts the
   * transfer.
   */
  async #transfersUnheard() {
    const leader = await this.#longLease()
    const { currentTerm } = await statusOf(leader)
    const rest = this.#cluster.others(leader)
    await this.#cluster.cut(rest, [leader], currentTerm)
    const asked = leader.ask('transfer', { to: oneOf(rest).id, timeoutMs: 1_000 }).catch(() => {})
    await this.#writesOfUsurper(rest)
    const burst = this.#bursts([leader])
    await settledWithin(WITHIN_LEASE_MS, async () => (await statusOf(leader)).leaseRemainingMs === 0)
    await this.#cluster.heal()
    await Promise.all([asked, burst])
    this.counts.transfers += 1
  }

  /** Kills a majority and restarts it with shorter timeouts, while the leader that it granted a lease to is paused. */
  async #killsVoters() {
    const leader = await this.#longLease(ENDURING)
    const voters = this.#cluster.others(leader).slice(0, 3)
    const early = this.#bursts(voters)
    this.#stop(leader)
    await Promise.all(voters.map((each) => each.kill()))
    this.counts.kills += voters.length
    await Promise.all(voters.map((each) => this.#cluster.start(each, { timings: QUICK })))
    const rest = this.#cluster.others(leader)
    await this.#cluster.cut(rest, [leader])
    await this.#writesOfUsurper(voters)
    await this.#wakes({ leader, side: [leader], isCut: true })
    await early
  }

  /**
   * Resolves with a leader whose lease outlasts a fault of this kind. With the default drift, a lease is at most 0.8
   * election timeouts.
   */
  async #longLease(timings = PATIENT) {
    const holdsMost = ({ leaseRemainingMs }) => leaseRemainingMs > 0.7 * timings.electionTimeoutMs
    await this.#reconfigure(this.#cluster.processes, timings)
    return await settled(() => this.#cluster.findLeader(this.#cluster.processes, holdsMost))
  }

  /**
   * If another node becomes leader during the lease, writes every key through it, so that the leaseholder's reads are
   * stale.
   */
  async #writesOfUsurper(among) {
    const usurper = await settledWithin(WITHIN_LEASE_MS, () => this.#cluster.findLeader(among))
    const endsAt = performance.now() + WITHIN_LEASE_MS
    if (usurper !== null) await this.#history.writeAll(usurper, () => performance.now() > endsAt)
  }

  /**
   * Resumes the leader with reads queued for it, including reads forwarded by a follower on its side, then heals the
   * partition.
   */
  async #wakes({ leader, side, isCut }) {
    const late = this.#bursts(side)
    // A running process responds to this call only after it has forwarded the earlier ones to the leader.
    await Promise.all(side.filter(({ isStopped }) => !isStopped).map((each) => each.ask('status')))
    leader.sigcont()
    if (isCut) await settledWithin(WITHIN_LEASE_MS, async () => (await statusOf(leader)).role !== 'leader')
    await this.#cluster.heal()
    await late
  }

  async #reconfigure(processes, timings) {
    this.counts.reconfigurations += processes.length
    await this.#cluster.reconfigure(processes, timings)
  }

  async #moreReads(count) {
    const until = this.#history.counts.reads + count
    await settledWithin(1_000, () => this.#history.counts.reads >= until)
  }

  #bursts(processes) {
    return Promise.all(processes.map((each) => this.#history.burst(each, BURST)))
  }

  #stop(process) {
    process.sigstop()
    this.counts.stops += 1
  }
}

function oneOf(list) {
  return list[Math.floor(Math.random() * list.length)]
}
