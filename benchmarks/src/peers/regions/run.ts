// `npm run bench:peers -- --regions`: members that are far apart, next to etcd on the same kind of links.
//
// Each system has three members with durable logs: the leader a, and b and c. By default, a round trip takes 2 ms
// between a and b, and 150 ms from either to c.
//
// - Loads: on each member in turn, a single caller writes 256 B or makes a linearizable read, with pauses of 20 ms.
//   Then 256 callers on a, and later on c, write 256 B or 16 kB while the single caller writes too. etcd's callers are
//   in a fourth process, with no delay to their member.
// - Links: a relay process holds all bytes for half the round trip, and buffers up to 8 MiB in each direction of a
//   connection. There is no loss, jitter or slow start. Under load, the relay competes with the members for CPU time.
// - Minimum: a write needs the member's round trip to the leader, plus the leader's to its nearest follower.
// - Timeouts: the election timeout is ten times the longest round trip, and at least 1 s. The heartbeat interval is a
//   fifth of it.
// - Rounds: other clusters are idle, but not paused. Before each measurement, all members catch up and a leads again.
import { progress } from '../../base/command-line.js'
import { machineConditions } from '../../measure/machine.js'
import { markdown, type Report, type Table, tableLines, writeJson } from '../../report/report.js'
import { buildGoPrograms, goVersions } from '../go-programs.js'
import { missingTools } from '../registry.js'
import { measureBareRoundTrips } from './links.js'
import { failureLines, regionFigures, regionTables } from './report.js'
import { PAIRS, timingsOf } from './round-trips.js'
import { PAUSE_MS, type RegionOptions, runRegionRounds, SMALL_BYTES } from './rounds.js'

/** How far a bare round trip may be from its setting before the report warns. */
const TOLERANCE_MS = 1

/** Runs `bench:peers --regions`, and resolves with the exit code. */
export async function runRegions(options: RegionOptions): Promise<number> {
  const { roundTrips, rounds, seconds } = options
  const hasGo = missingTools(['etcd']).length === 0
  const skipped = 'skipped: etcd: there is no go on the PATH (https://go.dev/dl)'
  progress(hasGo ? 'building the Go programs, which takes minutes the first time' : skipped)
  if (hasGo) await buildGoPrograms()
  const conditions = await machineConditions(options, progress)
  const links = await checkLinks(options)
  progress(tableLines(links).join('\n'))
  const names = ['RaftNode', 'map', 'level', ...(hasGo ? (['etcd'] as const) : [])] as const
  const measurements = await runRegionRounds(options, names, progress)
  const { electionTimeoutMs, heartbeatIntervalMs } = timingsOf(roundTrips)
  const notes = [
    hasGo
      ? goVersions()
          .filter((version) => /^go\d|^etcd/.test(version))
          .join(', ')
      : skipped,
    `Three processes for each system, of which a leads; election timeout ${electionTimeoutMs} ms, heartbeats every ${heartbeatIntervalMs} ms. Medians of ${rounds} rounds, with loads of ${seconds} s.`,
    `"map" is map.set of openCluster, "level" a put of ReplicatedLevel. Lone and small writes have ${SMALL_BYTES} B, and follow a pause of ${PAUSE_MS} ms.`,
    ...failureLines(measurements),
  ]
  const tables = [links, ...regionTables(measurements, roundTrips)]
  const figures = regionFigures(measurements, roundTrips)
  const report: Report = { benchmark: 'peers-regions', conditions, options, notes, tables, figures }
  writeJson(options.json, report)
  progress(`written to ${options.json}`)
  console.log(markdown(report))
  return 0
}

async function checkLinks({ roundTrips, directory }: RegionOptions): Promise<Table> {
  const measuredMs = await measureBareRoundTrips(roundTrips, directory)
  return {
    title: 'Bare round trips through the relays',
    columns: ['link', 'configured ms', 'p50 ms', 'error ms', `within ${TOLERANCE_MS} ms`],
    rows: roundTrips.map((setMs, at) => {
      const bareMs = measuredMs[at] ?? Number.NaN
      const verdict = Math.abs(bareMs - setMs) <= TOLERANCE_MS ? 'yes' : 'NO: is the machine busy?'
      return [PAIRS[at]?.join('-') ?? '', setMs, bareMs, bareMs - setMs, verdict]
    }),
  }
}
