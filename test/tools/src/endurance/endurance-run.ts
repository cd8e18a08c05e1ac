// One endurance run: loads the state, runs rounds of steps under load, reads each member in full, and checks for drift.
// The first violation ends it. Its timers and proxies aren't released, so the process must exit afterwards.
import { join } from 'node:path'
import { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { Cluster, MEMBER_IDS } from './cluster.js'
import { driftOf } from './drift.js'
import { type EnduranceArguments, MIB } from './endurance-arguments.js'
import { largeSizesOf, LargeWrites } from './large-writes.js'
import { createWriters } from './model.js'
import { Monitor } from './monitor.js'
import { processorMsOf } from './processor-time.js'
import { describeStep, drawRound } from './schedule.js'
import { Steps } from './steps.js'
import { type CheckedSeries, type Results, usageText } from './summary.js'
import { mountVolume } from './volumes.js'
import { WatchedLoad } from './watched-load.js'
import { Workload } from './workload.js'

const MINUTE_MS = 60_000
const GIB = 1024 * MIB
/** The outage of a reboot. It is shorter for a state below 1 GiB, so that it misses the same share of the state. */
const OUTAGE_MS = { least: 3_000, most: 30_000 }
/** The time between two steps is as long as an outage, and is measured in this many parts. */
const QUIET_PARTS = 3
/** With fewer rounds, the early and the late part of a run would consist of different steps. */
const MIN_ROUNDS_FOR_DRIFT = 2

export class EnduranceRun {
  readonly #options: EnduranceArguments
  readonly #onProgress: (line: string) => void
  readonly #random: SimulationRandom
  readonly #outageMs: number
  readonly #cluster: Cluster
  readonly #monitor: Monitor
  readonly #workload: Workload
  readonly #watched: WatchedLoad
  readonly #largeWrites: LargeWrites
  readonly #steps: Steps
  #end: (violation: Error | null) => void = () => {}
  #activity = 'start'
  #roundCount = 0
  #loadedBytes = 0
  #series: readonly CheckedSeries[] = []

  /** @param options - its `directory` must be empty */
  constructor(options: EnduranceArguments, onProgress: (line: string) => void) {
    const { directory, library, stateBytes, seed } = options
    const onFailure = (error: Error): void => this.#end(error)
    const outageMs = Math.max(OUTAGE_MS.least, OUTAGE_MS.most * Math.min(1, stateBytes / GIB))
    const random = new SimulationRandom(seed)
    const writers = createWriters(stateBytes, random)
    const cluster = new Cluster({ directory, library, onFailure })
    const monitor = new Monitor(cluster, stateBytes)
    const onLatency = monitor.recordLatency.bind(monitor)
    const workload = new Workload({ cluster, writers, random: random.fork('calls'), onLatency, onFailure })
    const sizes = largeSizesOf(stateBytes)
    // Some keys outlive an outage.
    const maxTtlMs = Math.round(2 * outageMs)
    const watched = new WatchedLoad({ cluster, random: random.fork('watched'), maxTtlMs, onFailure, ...sizes })
    const largeWrites = new LargeWrites({ cluster, watched, random: random.fork('large'), ...sizes })
    this.#options = options
    this.#onProgress = onProgress
    this.#random = random.fork('schedule')
    this.#outageMs = outageMs
    this.#cluster = cluster
    this.#monitor = monitor
    this.#workload = workload
    this.#watched = watched
    this.#largeWrites = largeWrites
    this.#steps = new Steps({ cluster, workload, largeWrites, writers, directory, stateBytes, outageMs })
  }

  /** Resolves when all members have exited. */
  async run(): Promise<Results> {
    const startMs = performance.now()
    const violation = await new Promise<string | null>((resolve) => {
      this.#end = (error) => resolve(error && `${this.#activity}: ${error.message}`)
      this.#play().then(() => this.#end(null), this.#end)
    })
    const minutes = this.#monitor.elapsedMs / MINUTE_MS
    await this.#cluster.kill()
    return {
      violation,
      minutes,
      roundCount: this.#roundCount,
      writtenBytes: this.#workload.writtenBytes - this.#loadedBytes,
      counts: { ...this.#largeWrites.counts, ...this.#watched.counts },
      cores: (await processorMsOf(process.pid)) / (performance.now() - startMs),
      series: this.#series,
      figures: this.#steps.figures,
      retries: this.#cluster.retries,
      workload: this.#workload,
      monitor: this.#monitor,
    }
  }

  async #play(): Promise<void> {
    const { directory, volumeBytes } = this.#options
    const types = await Promise.all(MEMBER_IDS.map((id) => mountVolume(join(directory, id), volumeBytes)))
    this.#onProgress(`volumes of ${volumeBytes / MIB} MiB (${[...new Set(types)].join(', ')}) and logs in ${directory}`)
    this.#monitor.watch().catch(this.#end)
    await this.#do('start', () => this.#cluster.bootstrap())
    await this.#do('loading', async () => {
      await this.#workload.fill()
      await this.#cluster.catchUp()
      await this.#watched.start()
    })
    this.#loadedBytes = this.#workload.writtenBytes
    this.#monitor.begin()
    this.#workload.start()
    await this.#takeRounds()
    const durationMs = this.#monitor.elapsedMs
    await this.#workload.stop()
    await this.#do('last expiries and mirrors', () => this.#watched.finish())
    for (const member of this.#cluster.processes) {
      await this.#do(`full read of ${member.id}`, () => this.#steps.readInFull(member))
    }
    this.#checkDrift(durationMs)
  }

  async #takeRounds(): Promise<void> {
    const isOver = (): boolean => this.#roundCount > 0 && this.#monitor.elapsedMs >= this.#options.minutes * MINUTE_MS
    for (; ; this.#roundCount += 1) {
      for (const step of drawRound(this.#random)) {
        if (isOver()) return
        await this.#do(describeStep(step), async () => {
          await this.#steps.take(step)
          await this.#watched.resumeOn(this.#cluster.member(step.member))
        })
        this.#activity = `steady load after ${this.#activity}`
        for (let part = 0; part < QUIET_PARTS; part++) await this.#monitor.measureQuiet(this.#outageMs / QUIET_PARTS)
      }
    }
  }

  /** Runs an activity with a deadline that only a stuck cluster reaches, even on a busy machine. */
  async #do(activity: string, action: () => Promise<void>): Promise<void> {
    const limitMinutes = Math.ceil(10 + (30 * this.#options.stateBytes) / GIB)
    const deadline = setTimeout(() => {
      const { waitingFor } = this.#cluster
      this.#end(new Error(`not done after ${limitMinutes} minutes${waitingFor ? `, waiting for ${waitingFor}` : ''}`))
    }, limitMinutes * MINUTE_MS)
    const startMs = performance.now()
    this.#activity = activity
    await action()
    clearTimeout(deadline)
    const minute = (this.#monitor.elapsedMs / MINUTE_MS).toFixed(1).padStart(5)
    const seconds = Math.round((performance.now() - startMs) / 1000)
    const written = `${Math.round(this.#workload.writtenBytes / MIB)} MiB written`
    this.#onProgress(`${minute} min  ${activity}: ${seconds} s; ${written}; ${usageText(this.#monitor, 'latest')}`)
  }

  #checkDrift(durationMs: number): void {
    this.#activity = 'drift'
    if (this.#roundCount < MIN_ROUNDS_FOR_DRIFT) return
    this.#series = this.#monitor.series.map(({ name, samples, tolerance }) => ({
      name,
      drift: driftOf(samples, durationMs, tolerance),
    }))
    const names = this.#series.filter(({ drift }) => drift?.hasDrifted).map(({ name }) => name)
    if (names.length > 0) throw new Error(`grown beyond the limit: ${names.join('; ')}`)
  }
}
