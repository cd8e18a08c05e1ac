// Measures how long commands of many MiB block the event loops of a cluster, and whether that causes elections.
import type { Cluster } from '../cluster/cluster.js'
import { CODEC_NOTE } from '../cluster/codecs.js'
import type { Progress, Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import type { Rows } from '../measure/turns.js'
import { inBuilds } from './in-builds.js'
import type { OptionsOf } from './options.js'

const MIB = 1024 * 1024
const LONGEST_TURN = 'longest turn in any process, ms'
const RATE = 'writes/s'

type Options = OptionsOf<'large-commands'>

export async function largeCommandsBenchmark(options: Options, progress: Progress): Promise<Result> {
  const { commandMebibytes: mib, proposers, rounds, seconds } = options
  const settings = { ...options, title: `Commands of ${mib} MiB`, largestCommandBytes: mib * MIB, progress }
  const { tables, own } = await inBuilds(settings, (cluster) => measure(cluster, options, progress))
  const notes = [
    `Three processes on one machine, ${proposers} in flight; ${rounds} rounds of ${seconds} s. \`commandBytes\` and \`maxFrameBytes\` are raised.`,
    "A turn of the event loop includes waiting for a processor. Elections are counted by the rise of the leader's term.",
    CODEC_NOTE,
  ]
  // Short turns don't meet the target if the cluster refuses the commands.
  const ms = median(own(RATE)) > 0 ? median(own(LONGEST_TURN)) : Number.POSITIVE_INFINITY
  return { notes, tables, figures: mib === 15 ? { 'longest-turn-with-15-MiB-commands-ms': ms } : {} }
}

async function measure(
  cluster: Cluster,
  { commandMebibytes, proposers, seconds }: Options,
  progress: Progress,
): Promise<Rows> {
  const settledTerm = async () => {
    await cluster.waitUntilHealthy()
    return (await cluster.status(cluster.leader)).currentTerm
  }
  const firstTerm = await settledTerm()
  const [, ...followers] = cluster.processes
  await Promise.all(followers.map((each) => each.request('watchStalls', {})))
  const load = await cluster.load({
    callers: proposers,
    seconds,
    commandBytes: commandMebibytes * MIB,
    watchesStalls: true,
  })
  if (load.failure !== null) progress(`${load.failed} calls failed, the first with: ${load.failure}`)
  const elections = (await settledTerm()) - firstTerm
  const followersMs = await Promise.all(followers.map((each) => each.request('longestStallMs', {})))
  return {
    [LONGEST_TURN]: Math.max(load.stallMs, ...followersMs),
    "longest turn in the callers' process, ms": load.stallMs,
    'longest turn in the other processes, ms': Math.max(...followersMs),
    elections,
    [RATE]: load.perSecond,
    failed: load.failed,
  }
}
