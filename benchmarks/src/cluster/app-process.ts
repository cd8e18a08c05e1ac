// An application that opens a cluster, makes one write, and prints a timestamp for each step. It has no static imports and no IPC
// channel, so that nothing is loaded before its first line. It closes the cluster when its standard input ends.
import type { ClusterOptions } from 'helios-raft/cluster'

/** Times are in ms, on the monotonic clock that all processes of a machine share. */
export interface StartupTimes {
  readonly firstLine: number
  readonly loaded: number
  readonly opened: number
  readonly answered: number
  /** CPU time used up to the first write's response. */
  readonly cpuMs: number
  readonly leader: string | null
}

const now = (): number => Number(process.hrtime.bigint()) / 1e6

const firstLine = now()
// oxlint-disable-next-line helios/layers -- it is helios-raft/cluster, of this checkout or of the package that --package names
const { openCluster } = (await import(process.argv[3] as string)) as typeof import('helios-raft/cluster')
const loaded = now()
const cluster = await openCluster(JSON.parse(process.argv[2] ?? '{}') as ClusterOptions)
const opened = now()
await cluster.map('starts').set(cluster.node.id, process.pid)
const answered = now()
const { user, system } = process.cpuUsage()

const leader = cluster.node.leader?.id ?? null
const reached: StartupTimes = { firstLine, loaded, opened, answered, cpuMs: (user + system) / 1_000, leader }
console.log(JSON.stringify(reached))
process.stdin.on('end', () => void cluster.close().then(() => process.exit(0))).resume()
