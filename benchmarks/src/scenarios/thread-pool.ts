// Measures how much the application's password hashes delay a lone write. They occupy Node's thread pool, which also
// serves asynchronous file calls.
import type { Cluster } from '../cluster/cluster.js'
import { CODEC_NOTE } from '../cluster/codecs.js'
import type { Load } from '../measure/load.js'
import type { Progress, Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import type { Rows } from '../measure/turns.js'
import { inBuilds } from './in-builds.js'
import type { OptionsOf } from './options.js'

const ON_LEADER = 'hashes on the leader'
const RATIO = 'p50 ÷ p50 without hashes'
const NEVER = Number.POSITIVE_INFINITY

type Options = OptionsOf<'thread-pool'>

export async function threadPoolBenchmark(options: Options, progress: Progress): Promise<Result> {
  const { hashes, rounds, seconds } = options
  const title = 'Latency of a single caller'
  const { tables, own } = await inBuilds({ ...options, title, progress }, (cluster) => measure(cluster, options))
  const method = `Three processes on one machine, of which one or all keep ${hashes} calls of \`scrypt\` in flight; ${rounds} rounds of ${seconds} s.`
  const figures =
    hashes === 8 ? { 'one-write-beside-8-hashes-in-that-without': median(own(`${ON_LEADER}: ${RATIO}`)) } : {}
  return { notes: [method, CODEC_NOTE], tables, figures }
}

async function measure(cluster: Cluster, { hashes, seconds }: Options): Promise<Rows> {
  /** Runs a single caller while the first `hashing` processes hash, starting with the leader's. */
  async function beside(hashing: number): Promise<Load> {
    await cluster.waitUntilHealthy()
    const processes = cluster.processes.slice(0, hashing)
    await Promise.all(processes.map((each) => each.request('hash', { count: hashes })))
    const load = await cluster.load({ callers: 1, seconds })
    await Promise.all(processes.map((each) => each.request('hash', { count: 0 })))
    // Without a successful write, the percentiles would read as zero.
    return load.operations > 0 ? load : { ...load, p50Us: NEVER, p99Us: NEVER }
  }
  const quiet = await beside(0)
  const rowsOf = (label: string, { p50Us, p99Us, failed }: Load): Rows => ({
    [`${label}: p50 ms`]: p50Us / 1_000,
    [`${label}: p99 ms`]: p99Us / 1_000,
    [`${label}: failed`]: failed,
  })
  const rows = rowsOf('no hashes', quiet)
  for (const [label, hashing] of [
    [ON_LEADER, 1],
    ['hashes on all', cluster.processes.length],
  ] as const) {
    const load = await beside(hashing)
    Object.assign(rows, rowsOf(label, load), { [`${label}: ${RATIO}`]: load.p50Us / quiet.p50Us })
  }
  return rows
}
