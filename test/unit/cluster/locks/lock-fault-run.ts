// Processes continuously compete for the same locks and `once` jobs while they are killed, closed, partitioned, slowed
// down and paused. All randomness comes from a seed. Invariants are checked whenever a task starts.
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import type { Grant } from '../../../../src/cluster/types.js'
import { type Process, EngineCluster } from '../engine-cluster.js'

const IDS = ['a', 'b', 'c']
const LOCKS = ['door', 'gate']
const JOB_MS = 2_000
const STEPS = 25

interface Hold {
  readonly lock: string
  readonly process: Process
  readonly held: Grant
}

/** The result of a run. */
export interface LockFaultResult {
  readonly grants: number
  readonly jobs: number
  readonly problems: readonly string[]
}

class LockFaultRun {
  readonly #sim = new EngineCluster()
  readonly #random: SimulationRandom
  readonly #holds: Hold[] = []
  readonly #lastToken = new Map<string, number>()
  /** Log time at which each job was last claimed. */
  readonly #jobsAt = new Map<string, number>()
  readonly #problems: string[] = []
  /** Processes on which `close()` was called. One that is killed before it has closed stays in the set. */
  readonly #closing = new Set<Process>()
  #grants = 0
  #jobs = 0
  #isOver = false

  constructor(seed: number) {
    this.#random = new SimulationRandom(BigInt(seed))
  }

  async run(): Promise<LockFaultResult> {
    const sim = this.#sim
    for (const id of IDS) await this.#start(id)
    for (let step = 0; step < STEPS; step++) {
      await sim.run(this.#draw(50, 1_200))
      await this.#injectFault()
    }
    for (const process of sim.processes.values()) {
      this.#resume(process)
      // Two nodes with a long delay between them can't elect a leader.
      sim.delay(process, 0)
    }
    await sim.runUntil(() => [...this.#closing].every((process) => sim.processes.get(process.id) !== process))
    for (const id of IDS) {
      const process = sim.processes.get(id)
      if (process === undefined) await this.#start(id)
    }
    await this.#expectGrants()
    this.#isOver = true
    await sim.stop()
    return { grants: this.#grants, jobs: this.#jobs, problems: this.#problems }
  }

  #draw(least: number, most: number): number {
    return least + (this.#random.uint32() % (most - least + 1))
  }

  async #start(id: string): Promise<void> {
    const process = await this.#sim.start(id, this.#draw(90, 110) / 100)
    for (const lock of LOCKS) void this.#competeForLock(process, lock)
    void this.#work(process)
  }

  async #injectFault(): Promise<void> {
    const sim = this.#sim
    const id = IDS[this.#draw(0, 2)] ?? 'a'
    const process = sim.processes.get(id)
    if (process === undefined) return this.#start(id)
    const faults: readonly (() => Promise<void> | void)[] = [
      () => sim.kill(process),
      () => sim.cutOff(process),
      () => sim.mute(process),
      () => sim.pause(process),
      () => this.#resume(process),
      () => this.#resume(process),
      () => sim.delay(process, this.#draw(0, 100)),
      () => void process.node.transferLeadership().catch(() => {}),
      () => {
        this.#closing.add(process)
        void process.cluster.close().then(() => this.#closed(process))
      },
    ]
    await faults[this.#draw(0, faults.length - 1)]?.()
  }

  #closed(process: Process): void {
    if (this.#sim.processes.get(process.id) === process) this.#sim.processes.delete(process.id)
  }

  #resume(process: Process): void {
    this.#sim.resume(process)
    // Locks held before the pause must be seen as lost before any other code runs.
    for (const hold of this.#holds) if (hold.process === process) this.#checkExclusion(hold)
  }

  /** Acquires the lock repeatedly, sometimes with a timeout, until the process closes. */
  async #competeForLock(process: Process, lock: string): Promise<void> {
    while (!this.#isOver && !process.engine.liveness.isClosed) {
      const waitMs = this.#draw(0, 3) === 0 ? this.#draw(1, 1_000) : Number.POSITIVE_INFINITY
      const holdMs = this.#draw(1, 600)
      const task = (held: Grant): Promise<void> => {
        const hold = { lock, process, held }
        this.#began(hold)
        return pause(process, held, holdMs)
      }
      await process.cluster
        .lock(lock)
        .run({ waitMs }, task)
        .catch(() => {})
    }
  }

  async #work(process: Process): Promise<void> {
    while (!this.#isOver && !process.engine.liveness.isClosed) {
      const key = `job ${this.#draw(1, 3)}`
      const task = (): void => {
        const takenAt = process.cluster.runOf(key)?.takenAt ?? 0
        const sinceMs = takenAt - (this.#jobsAt.get(key) ?? 0)
        if (sinceMs < JOB_MS) this.#problems.push(`${key} was taken again after ${sinceMs} ms, in ${process.id}`)
        this.#jobsAt.set(key, takenAt)
        this.#jobs += 1
      }
      await process.cluster.once(key, { forMs: JOB_MS }, task).catch(() => {})
      await process.engine.liveness.waiters.pause(this.#draw(100, 900))
    }
  }

  #began(hold: Hold): void {
    const { lock, process, held } = hold
    this.#grants += 1
    const last = this.#lastToken.get(lock) ?? 0
    if (held.token <= last) this.#problems.push(`${process.id} has ${lock} with token ${held.token} after ${last}`)
    this.#lastToken.set(lock, Math.max(last, held.token))
    this.#checkExclusion(hold)
    this.#holds.push(hold)
  }

  /**
   * Checks that no other holder of the lock is active. Paused processes count, because their signals stay accurate;
   * killed ones don't.
   */
  #checkExclusion(hold: Hold): void {
    if (hold.held.signal.aborted) return
    for (const { lock, process, held } of this.#holds) {
      const isOther = lock === hold.lock && held !== hold.held
      const isKilled = this.#sim.processes.get(process.id) !== process
      if (!isOther || isKilled || held.signal.aborted) continue
      this.#problems.push(`${process.id} and ${hold.process.id} have ${lock} at ${this.#sim.clock.now()}`)
    }
  }

  /** Checks that every process acquires every lock again once the faults have stopped. */
  async #expectGrants(): Promise<void> {
    const before = this.#holds.length
    const since = (): readonly Hold[] => this.#holds.slice(before)
    const hasAll = (): boolean =>
      LOCKS.every((lock) => IDS.every((id) => since().some((hold) => hold.lock === lock && hold.process.id === id)))
    await this.#sim.runUntil(hasAll, 60_000).catch(() => {
      const seen = new Set(since().map(({ lock, process }) => `${lock} in ${process.id}`))
      this.#problems.push(`in a minute without faults only these came round: ${[...seen].join(', ')}`)
    })
  }
}

function pause({ clock }: Process, { signal }: Grant, ms: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = clock.schedule(clock.now() + ms, resolve)
    const stop = (): void => {
      timer.cancel()
      resolve()
    }
    signal.addEventListener('abort', stop, { once: true })
  })
}

export function runLocksUnderFaults(seed: number): Promise<LockFaultResult> {
  return new LockFaultRun(seed).run()
}
