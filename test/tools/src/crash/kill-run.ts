// Repeatedly kills a process that is writing to a log store, and checks the log each time (H1, H79, H80, H84). It also
// copies the directory while the writer runs. Such a copy isn't atomic, so it may lack acknowledged entries or be
// rejected as corrupt, but if it opens, it must match the log at some point in time.
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as wait } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { isRaftError } from '../../../../dist/base/errors.js'
import { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { copyDirectory } from './copied-directory.js'
import { batchRecordsOf, CRASH_STORES, type StorageMaker } from './crash-stores.js'
import { type LogCheckResult, checkRestoredLog, type Range } from './log-checker.js'

interface KillRunOptions {
  readonly store: string
  readonly kills: number
  readonly seed: bigint
  /** An existing directory, in which the run creates a temporary one. */
  readonly directory: string
  readonly onProgress: (line: string) => void
}

interface KillTotals {
  kills: number
  /** Acknowledged writes, summed over all writer processes. */
  acknowledged: number
  lost: number
  invented: number
  /** LevelDB's batch records, summed over the logs that were found after each kill. */
  batchRecords: number
  /** Copies that opened as the log at some point in time, and those that the store reported as damaged. */
  copiesOpened: number
  copiesRefused: number
}

const WRITER = fileURLToPath(new URL('../../dist/crash/crash-writer-main.js', import.meta.url))
/**
 * Maximum lifetime of a writer, in ms: after its first acknowledgement, or after its start if it is to be killed while
 * opening.
 */
const WRITER_LIFETIME_MS = 300
const OPENING_MS = 250
/**
 * Probabilities that a writer is killed while the store opens, that its directory is copied, and that the next writer
 * gets a fresh directory.
 */
const OPENING_CHANCE = 0.2
const COPY_CHANCE = 0.5
const FRESH_CHANCE = 0.05
const PROGRESS_KILLS = 20

/** Runs the kills. Each violation is reported to `onProgress` and counted, and the run continues in a new directory. */
export async function runKills(options: KillRunOptions): Promise<KillTotals> {
  const run = new KillRun(options, await mkdtemp(join(options.directory, 'helios-crash-')))
  try {
    return await run.run()
  } finally {
    await run.finish()
  }
}

class KillRun {
  readonly #options: KillRunOptions
  readonly #make: StorageMaker
  readonly #root: string
  readonly #random: SimulationRandom
  readonly #totals: KillTotals = {
    kills: 0,
    acknowledged: 0,
    lost: 0,
    invented: 0,
    batchRecords: 0,
    copiesOpened: 0,
    copiesRefused: 0,
  }
  #writer: ChildProcess | null = null
  #directory = ''
  #directories = 0
  /** The last write that is certain to be in the current directory. */
  #acknowledged = 0

  constructor(options: KillRunOptions, root: string) {
    this.#options = options
    this.#make = CRASH_STORES[options.store] as StorageMaker
    this.#root = root
    this.#random = new SimulationRandom(options.seed)
  }

  async run(): Promise<KillTotals> {
    const { kills, onProgress } = this.#options
    while (this.#totals.kills < kills) {
      if (this.#directory === '' || this.#random.chance(FRESH_CHANCE)) await this.#useFreshDirectory()
      await this.#runOneWriter()
      const { kills: done, acknowledged, copiesOpened, copiesRefused } = this.#totals
      if (done % PROGRESS_KILLS !== 0 && done !== kills) continue
      const copies = `copies: ${copiesOpened} opened, ${copiesRefused} refused`
      onProgress(`${done} of ${kills} kills, ${acknowledged} writes acknowledged; ${copies}`)
    }
    return this.#totals
  }

  async finish(): Promise<void> {
    this.#writer?.kill('SIGKILL')
    await rm(this.#root, { recursive: true, force: true })
  }

  async #useFreshDirectory(): Promise<void> {
    if (this.#directory !== '') await rm(this.#directory, { recursive: true, force: true })
    this.#directory = join(this.#root, String(++this.#directories))
    this.#acknowledged = 0
  }

  async #runOneWriter(): Promise<void> {
    const before = this.#acknowledged
    const copy = this.#random.chance(COPY_CHANCE) ? join(this.#root, 'copy') : null
    const complaint = await this.#writeAndKill(copy)
    this.#totals.kills++
    this.#totals.acknowledged += this.#acknowledged - before
    if (complaint !== null) return this.#report({ number: 0, lost: [complaint], invented: [] }, 'the writer')
    if (copy !== null) await this.#checkCopy(copy)
    // The in-flight write may be present, but only in full.
    await this.#checkLog({ least: this.#acknowledged, most: this.#acknowledged + 1 })
    if (this.#directory !== '') this.#totals.batchRecords += await batchRecordsOf(this.#options.store, this.#directory)
  }

  /** Runs a writer and kills it. Returns its error output if it exited on its own. */
  async #writeAndKill(copy: string | null): Promise<string | null> {
    const random = this.#random
    const diesOpening = random.chance(OPENING_CHANCE)
    const lifeMs = random.between(0, diesOpening ? OPENING_MS : WRITER_LIFETIME_MS)
    const copyMs = random.between(0, lifeMs)
    const writer = spawn(process.execPath, [WRITER, this.#options.store, this.#directory], {
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    this.#writer = writer
    const complaints: string[] = []
    writer.stderr.on('data', (data) => complaints.push(String(data)))
    const exit = new Promise<NodeJS.Signals | null>((resolve) => writer.on('exit', (_, signal) => resolve(signal)))
    const live = async (): Promise<void> => {
      const copying = copy === null ? null : wait(copyMs).then(() => copyDirectory(this.#directory, copy))
      await wait(lifeMs)
      writer.kill('SIGKILL')
      await copying
    }
    let life = diesOpening ? live() : null
    // Lines that the writer printed before it died count as acknowledgements, even if they arrive later.
    for await (const line of createInterface({ input: writer.stdout })) {
      this.#acknowledged = Number(line)
      life ??= live()
    }
    const signal = await exit
    await life
    return signal === 'SIGKILL' ? null : `it ended by itself: ${complaints.join('')}`
  }

  async #checkCopy(copy: string): Promise<void> {
    const { logStore } = this.#make(copy)
    try {
      const judgement = await checkRestoredLog(logStore, await logStore.open(), {
        least: 0,
        most: this.#acknowledged + 1,
      })
      if (judgement.lost.length + judgement.invented.length > 0) this.#report(judgement, 'a copy of the directory')
      else this.#totals.copiesOpened++
    } catch (error) {
      if (!isRaftError(error, 'RAFT_CORRUPTION', 'RAFT_STORAGE')) throw error
      this.#totals.copiesRefused++
    } finally {
      await logStore.close()
      await rm(copy, { recursive: true, force: true })
    }
  }

  async #checkLog(range: Range): Promise<void> {
    const { logStore } = this.#make(this.#directory)
    try {
      const judgement = await checkRestoredLog(logStore, await logStore.open(), range)
      this.#acknowledged = judgement.number
      if (judgement.lost.length + judgement.invented.length > 0) this.#report(judgement, 'the log')
    } catch (error) {
      if (!isRaftError(error)) throw error
      this.#report({ number: 0, lost: [error.message], invented: [] }, 'the log')
    } finally {
      await logStore.close()
    }
  }

  #report({ lost, invented }: LogCheckResult, what: string): void {
    this.#totals.lost += lost.length
    this.#totals.invented += invented.length
    const { store, seed, onProgress } = this.#options
    for (const text of [...lost, ...invented].slice(0, 5)) {
      onProgress(`kill ${this.#totals.kills} of seed ${seed}, store ${store}: ${what}: ${text}`)
    }
    // Switch to a new directory: a damaged log stays damaged, and should be counted only once.
    this.#directory = ''
  }
}
