// Measures the members from outside: their volumes, their anonymous memory, their processor time and the latency of
// calls. Fails the run when a volume is full.
import { readdir, readFile, stat } from 'node:fs/promises'
import { availableParallelism, loadavg } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from './cluster.js'
import { PROCESSOR_TOLERANCE, type Sample, type Tolerance } from './drift.js'
import { MIB } from './endurance-arguments.js'
import type { Member } from './member.js'
import { machineTimes, otherLoadOf, processorMsOf } from './processor-time.js'
import { spaceOf } from './volumes.js'
import { type Operation, OPERATIONS } from './workload.js'

const SAMPLE_MS = 1_000
const MIN_FREE_BYTES = 4 * MIB

/** A figure that must not drift. */
interface Series {
  readonly name: string
  readonly tolerance: Tolerance
  readonly samples: Sample[]
}

/** In MiB. */
interface Usage {
  disk: number
  memory: number
}

export class Monitor {
  /** The latest and the highest usage of each member, by id. */
  readonly usage = new Map<string, { readonly latest: Usage; readonly peak: Usage }>()
  /** The latency of every call since `begin`, in ms, also during faults. */
  readonly latencies = new Map<Operation, number[]>(OPERATIONS.map((operation) => [operation, []]))
  readonly #cluster: Cluster
  readonly #series = new Map<string, Series>()
  #startMs: number | null = null
  #isQuiet = false
  #quietCallCount = 0

  constructor(cluster: Cluster, stateBytes: number) {
    this.#cluster = cluster
    // Overwrites leave older versions in LevelDB's deepest level, and the retained log grows with the state's files.
    const disk = { factor: 1, slack: stateBytes / MIB / 2 + 128 }
    this.#addSeries('disk of a, MiB', disk)
    this.#addSeries('disk of b, MiB', disk)
    this.#addSeries('memory of a, MiB', { factor: 1.25, slack: 48 })
    this.#addSeries('processor time per call, ms', PROCESSOR_TOLERANCE)
    // A write also waits for a disk that other programs use.
    for (const operation of OPERATIONS) {
      this.#addSeries(`${operation} latency ÷ load, ms`, { factor: 3, slack: operation === 'write' ? 50 : 20 })
    }
  }

  get series(): Series[] {
    return [...this.#series.values()]
  }

  /** Time since `begin`. */
  get elapsedMs(): number {
    return this.#startMs === null ? 0 : performance.now() - this.#startMs
  }

  /** Starts the clock of the run. Earlier samples count only for the peaks. */
  begin(): void {
    this.#startMs = performance.now()
  }

  /** Samples the members until the process exits. @throws Error when a volume is full */
  async watch(): Promise<never> {
    for (;;) {
      for (const member of this.#cluster.processes) await this.#sample(member)
      await sleep(SAMPLE_MS)
    }
  }

  recordLatency(operation: Operation, ms: number): void {
    if (this.#startMs !== null) this.latencies.get(operation)?.push(ms)
    if (!this.#isQuiet) return
    this.#quietCallCount += 1
    // When other programs keep the machine busy, a call mostly waits for a processor. Load that the members cause
    // themselves shows in their processor time.
    const loadPerCore = (loadavg()[0] as number) / availableParallelism()
    this.#record(`${operation} latency ÷ load, ms`, ms / Math.max(1, loadPerCore))
  }

  /** Measures the cost of calls for a time without faults. Only such times are comparable with each other. */
  async measureQuiet(durationMs: number): Promise<void> {
    const usedMs = async (): Promise<number> => {
      const times = await Promise.all(this.#cluster.processes.map(({ pid }) => processorMsOf(pid as number)))
      return times.reduce((sum, ms) => sum + ms)
    }
    const [beforeMs, runBeforeMs, before] = await Promise.all([usedMs(), processorMsOf(process.pid), machineTimes()])
    this.#isQuiet = true
    this.#quietCallCount = 0
    await sleep(durationMs)
    this.#isQuiet = false
    const [afterMs, runAfterMs, after] = await Promise.all([usedMs(), processorMsOf(process.pid), machineTimes()])
    if (this.#quietCallCount === 0) return
    const spentMs = afterMs - beforeMs
    const otherLoad = otherLoadOf({ before, after }, spentMs + runAfterMs - runBeforeMs)
    this.#record('processor time per call, ms', spentMs / this.#quietCallCount, { otherLoad })
  }

  async #sample({ id, pid, settings }: Member): Promise<void> {
    const { usedBytes, freeBytes } = await spaceOf(dirname(settings.directory))
    if (freeBytes < MIN_FREE_BYTES) {
      throw new Error(`the volume of ${id} is full, with ${Math.round(usedBytes / MIB)} MiB in use`)
    }
    const latest = { disk: usedBytes / MIB, memory: (await anonymousBytesOf(pid)) / MIB }
    const { disk, memory } = this.usage.get(id)?.peak ?? latest
    this.usage.set(id, { latest, peak: { disk: Math.max(disk, latest.disk), memory: Math.max(memory, latest.memory) } })
    // A snapshot is a full copy that stays for minutes, and would hide or mimic a drift. Leaked ones fill the volume.
    const snapshotBytes = await largestFileBytes(join(settings.directory, 'snapshots'))
    this.#record(`disk of ${id}, MiB`, (usedBytes - snapshotBytes) / MIB)
    this.#record(`memory of ${id}, MiB`, latest.memory)
  }

  #addSeries(name: string, tolerance: Tolerance): void {
    this.#series.set(name, { name, tolerance, samples: [] })
  }

  #record(name: string, value: number, conditions: Pick<Sample, 'otherLoad'> = {}): void {
    this.#series.get(name)?.samples.push({ atMs: this.elapsedMs, value, ...conditions })
  }
}

/** Returns 0 if the process has exited. */
async function anonymousBytesOf(pid: number | undefined): Promise<number> {
  const text = pid === undefined ? '' : await readFile(`/proc/${pid}/status`, 'latin1').catch(() => '')
  return Number(/^RssAnon:\s+(\d+) kB/m.exec(text)?.[1] ?? 0) * 1024
}

/** Files may be deleted meanwhile, and the directory too. */
async function largestFileBytes(directory: string): Promise<number> {
  const names = await readdir(directory).catch(() => [])
  const files = await Promise.all(names.map((name) => stat(join(directory, name)).catch(() => null)))
  return Math.max(0, ...files.map((file) => file?.size ?? 0))
}
