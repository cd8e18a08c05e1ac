// Runs the real redis-benchmark repeatedly, each run incrementing its own key. After a successful run, every INCR was
// acknowledged and the key must equal their count. A run stops at the first error, in which case the key may be lower.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'

/** Number of INCRs per run. */
export const RUN_COUNT = 100
const CLIENTS = 8

/** Result of one redis-benchmark run. */
interface BenchmarkRun {
  readonly key: string
  /** The error that aborted the run, or null if all of its INCRs were acknowledged. */
  readonly error: string | null
}

/** Running processes, and the loops that would start new ones. */
const running = new Set<ChildProcess>()
const open = new Set<RedisBenchmarks>()

/** Stops all benchmark loops and kills their processes. Call it from `afterEach`. */
export async function endBenchmarks(): Promise<void> {
  const ends = [...open].map((benchmarks) => benchmarks.end())
  for (const child of running) child.kill('SIGKILL')
  await Promise.allSettled(ends)
}

/** Runs redis-benchmark in a loop against each port until `end` is called. */
export class RedisBenchmarks {
  readonly runs: BenchmarkRun[] = []
  #isStopped = false
  readonly #waiting = new Set<() => void>()
  readonly #loops: Promise<unknown>

  constructor(ports: readonly number[]) {
    this.#loops = Promise.all(ports.map((port) => this.#loop(port)))
    // Prevents an unhandled rejection; `end` reports the error to its caller.
    this.#loops.catch(() => undefined)
    open.add(this)
  }

  get completed(): readonly BenchmarkRun[] {
    return this.runs.filter(({ error }) => error === null)
  }

  get aborted(): readonly BenchmarkRun[] {
    return this.runs.filter(({ error }) => error !== null)
  }

  /** Resolves after `count` more runs have succeeded. */
  async waitForMore(count: number): Promise<void> {
    const target = this.completed.length + count
    while (this.completed.length < target) await new Promise<void>((resolve) => this.#waiting.add(resolve))
  }

  /** Stops starting runs and waits for the current ones to finish. */
  async end(): Promise<void> {
    this.#isStopped = true
    open.delete(this)
    await this.#loops
  }

  async #loop(port: number): Promise<void> {
    for (let run = 1; !this.#isStopped; run++) {
      this.runs.push(await runOnce(port, `benchmark:${port}:${run}`))
      for (const resolve of this.#waiting) resolve()
      this.#waiting.clear()
    }
  }
}

async function runOnce(port: number, key: string): Promise<BenchmarkRun> {
  const size = ['-c', String(CLIENTS), '-P', '1', '-n', String(RUN_COUNT), '-q']
  const child = spawn('redis-benchmark', ['-p', String(port), ...size, 'INCR', key], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  running.add(child)
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()))
  const [code, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null]
  running.delete(child)
  if (code === 0 && /requests per second/.test(output) && !/error/i.test(output)) return { key, error: null }
  return { key, error: /error.*/i.exec(output)?.[0] ?? `code ${code}, signal ${signal}: ${output}` }
}
