// `npm run bench:peers -- --regions`: members that are far apart, next to etcd on the same kind of links.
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
