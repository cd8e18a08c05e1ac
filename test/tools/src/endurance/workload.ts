// The writers. Each writes a batch, then reads some of its items and the head of its queue, each call on a random
// member. Only the writer changes its keys, so every read has exactly one right answer.
import { setTimeout as sleep } from 'node:timers/promises'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Cluster } from './cluster.js'
import { CallError, type Member } from './member.js'
import { checkEntry, type WriterModel } from './model.js'
import { counterKey, describeVersion, queuePrefix, type Versioned } from './values.js'

/** For each writer. 48 of the largest items still fit in one command. */
const LOADS = {
  /** About 0.5 MiB/s in all. */
  steady: { changeCount: 16, intervalMs: 1_000 },
  /** About 5 MiB/s in all. */
  peak: { changeCount: 48, intervalMs: 250 },
  unlimited: { changeCount: 48, intervalMs: 0 },
}
const READ_COUNT = 8
/** The longest time that a writer may need for a batch and its reads, with all retries. */
const MAX_STALL_MS = 180_000

export const OPERATIONS = ['write', 'get', 'queue head'] as const
export type Operation = (typeof OPERATIONS)[number]

interface WorkloadOptions {
  readonly cluster: Cluster
  readonly writers: readonly WriterModel[]
  readonly random: SimulationRandom
  readonly onLatency: (operation: Operation, ms: number) => void
  readonly onFailure: (error: Error) => void
}

export class Workload {
  load: keyof typeof LOADS = 'unlimited'
  writtenBytes = 0
  batchCount = 0
  /** The number of attempts to write that ended with an unknown outcome. */
  unknownCount = 0
  readonly #options: WorkloadOptions
  #running: Promise<unknown> = Promise.resolve()
  #isStopped = false

  constructor(options: WorkloadOptions) {
    this.#options = options
  }

  /** Writes the initial state. */
  async fill(): Promise<void> {
    await Promise.all(this.#options.writers.map((writer) => this.#work(writer, () => writer.isLoaded)))
  }

  start(): void {
    const { writers, onFailure } = this.#options
    this.load = 'steady'
    this.#running = Promise.all(writers.map((writer) => this.#work(writer, () => this.#isStopped))).catch(onFailure)
  }

  /** Resolves when every issued batch is acknowledged. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#running
  }

  async #work(writer: WriterModel, isDone: () => boolean): Promise<void> {
    const { cluster, onFailure } = this.#options
    const stall = setTimeout(() => {
      const retries = JSON.stringify(Object.fromEntries(cluster.retries))
      onFailure(new Error(`a writer has made no progress for ${MAX_STALL_MS / 1000} s; failed calls: ${retries}`))
    }, MAX_STALL_MS)
    while (!isDone()) {
      const { changeCount, intervalMs } = LOADS[this.load]
      // The intervals vary, so that the writers don't synchronize.
      const pause = sleep(intervalMs * this.#options.random.between(0.5, 1.5))
      await this.#write(writer, writer.issue(changeCount))
      if (writer.isLoaded) await this.#read(writer)
      await pause
      stall.refresh()
    }
    clearTimeout(stall)
  }

  /**
   * Repeats a batch until it is applied. An attempt with an unknown outcome may be applied any time later, so each is
   * conditional on the writer's counter: only one of them can take effect.
   */
  async #write(writer: WriterModel, writes: readonly Versioned[]): Promise<void> {
    const counter: Versioned = [counterKey(writer.id), writer.acknowledged]
    let mayBeApplied = false
    await this.#onAnyMember('write', async (member) => {
      try {
        const { found, sizeBytes } = await member.call('write', counter, writes, null)
        this.writtenBytes += sizeBytes
        if (found === writer.acknowledged || (mayBeApplied && found === writer.issued)) return
        const text = `${member.id} has ${describeVersion(found)} for '${counter[0]}'`
        throw new Error(`${text}, although batch ${writer.acknowledged} was the last that could be applied`)
      } catch (error) {
        if (!(error instanceof CallError)) throw error
        // An earlier attempt was applied. The reads that follow confirm it.
        if (mayBeApplied && error.failure.code === 'LEVEL_CONFLICT') return
        if (error.failure.outcome === 'unknown') {
          mayBeApplied = true
          this.unknownCount += 1
        }
        throw error
      }
    })
    writer.acknowledge()
    this.batchCount += 1
  }

  async #read(writer: WriterModel): Promise<void> {
    const { random } = this.#options
    const items = Array.from({ length: READ_COUNT }, () => writer.item(random.integer(0, writer.itemCount - 1)))
    await this.#onAnyMember('get', (member) => checkGet(member, items))
    await this.#onAnyMember('queue head', async (member) => {
      const [found] = await member.call('first', queuePrefix(writer.id))
      checkEntry(`the head of a queue on ${member.id}`, { found, expected: writer.queueHead })
    })
  }

  async #onAnyMember(operation: Operation, call: (member: Member) => Promise<void>): Promise<void> {
    const { cluster, random, onLatency } = this.#options
    const startMs = performance.now()
    await cluster.retry(() => call(cluster.anyServing(random)))
    onLatency(operation, performance.now() - startMs)
  }
}

/** Reads the keys of these entries on a member. @throws Error if one has another value */
export async function checkGet(member: Member, entries: readonly Versioned[]): Promise<void> {
  const keys = entries.map(([key]) => key)
  const found = await member.call('get', keys)
  entries.forEach((expected, at) => checkEntry(`a get on ${member.id}`, { found: found[at], expected }))
}
