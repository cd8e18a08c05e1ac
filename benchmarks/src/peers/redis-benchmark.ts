// Generates load with redis-benchmark, against any server that speaks the Redis protocol. The tool takes a request
// count, not a duration, so the rate is calibrated during warm-up.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { Workload } from './comparisons.js'
import { COMMAND_BYTES, KEYS, type Measurement } from './system.js'

/** Number of requests in the calibration run, per connection and pipeline slot. */
const FIRST_REQUESTS = 10

export class RedisBenchmark {
  /** Last measured requests per second, by workload. */
  readonly #rates = new Map<string, number>()

  /** @param port - the server's loopback port */
  async measure(port: number, workload: Workload, seconds: number): Promise<Measurement> {
    const key = JSON.stringify(workload)
    const leastRequests = FIRST_REQUESTS * workload.callers * workload.pipeline
    const known = this.#rates.get(key)
    const rate = known ?? (await this.#run(port, workload, leastRequests)).perSecond
    const measured = await this.#run(port, workload, Math.max(leastRequests, Math.round(rate * seconds)))
    this.#rates.set(key, measured.perSecond)
    return known === undefined ? { ...measured, operations: measured.operations + leastRequests } : measured
  }

  /** Runs redis-benchmark once. Rejects if any request fails, because the tool exits on an error reply. */
  async #run(port: number, { operation, callers, pipeline }: Workload, requests: number): Promise<Measurement> {
    const flags = { p: port, t: operation, c: callers, P: pipeline, n: requests, d: COMMAND_BYTES, r: KEYS }
    const args = Object.entries(flags).flatMap(([flag, value]) => [`-${flag}`, String(value)])
    const { stdout } = await promisify(execFile)('redis-benchmark', [...args, '--csv'])
    return { ...parseCsv(stdout), operations: requests }
  }
}

/** @throws Error if the output contains no results */
export function parseCsv(text: string): Omit<Measurement, 'operations'> {
  const [names = [], values = []] = text
    .trim()
    .split('\n')
    .map((line) => line.split(',').map((cell) => cell.replaceAll('"', '')))
  const figure = (name: string) => Number(values[names.indexOf(name)] ?? Number.NaN)
  const measured = { perSecond: figure('rps'), p50Us: ms('p50'), p99Us: ms('p99'), failed: 0, failure: null }
  if (Number.isNaN(measured.perSecond)) throw new Error(`redis-benchmark has no figures in: ${text}`)
  return measured

  function ms(percentile: string): number {
    return figure(`${percentile}_latency_ms`) * 1_000
  }
}
