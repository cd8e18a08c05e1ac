// `npm run bench:peers -- --level`: a ReplicatedLevel next to etcd and plain classic-level.
import { progress } from '../../base/command-line.js'
import { RANGE_ENTRIES, VALUE_BYTES } from '../../cluster/level-load.js'
import { machineConditions } from '../../measure/machine.js'
import { markdown, type Report, writeJson } from '../../report/report.js'
import { buildGoPrograms, goVersions } from '../go-programs.js'
import type { PeersOptions } from '../options.js'
import { missingTools } from '../registry.js'
import { levelTables } from './report.js'
import { runLevelRounds } from './rounds.js'

/** Runs `bench:peers --level`, and resolves with the exit code. */
export async function runLevel(options: PeersOptions & { readonly keys: number }): Promise<number> {
  const hasGo = missingTools(['etcd']).length === 0
  const skipped = 'skipped: etcd: there is no go on the PATH (https://go.dev/dl)'
  progress(hasGo ? 'building the Go programs, which takes minutes the first time' : skipped)
  if (hasGo) await buildGoPrograms()
  const conditions = await machineConditions(options, progress)
  const names = ['helios-raft', ...(hasGo ? (['etcd'] as const) : []), 'classic-level'] as const
  const results = levelTables(await runLevelRounds(options, names, progress))
  const { keys, rounds, seconds } = options
  const notes = [
    hasGo
      ? goVersions()
          .filter((version) => !/hashicorp|dragonboat|^raft/.test(version))
          .join(', ')
      : skipped,
    `${keys} keys with values of ${VALUE_BYTES} B, ${RANGE_ENTRIES} entries in a range; ${rounds} rounds of ${seconds} s. Every read is verified.`,
    "helios-raft and etcd are three processes each; classic-level is one, without replication. The processor time of helios-raft and classic-level includes the callers; etcd's client is listed apart.",
    '"Separate calls" each start in a macrotask of their own, like the requests of a server.',
  ]
  const report: Report = { benchmark: 'peers-level', conditions, options, notes, ...results }
  writeJson(options.json, report)
  progress(`written to ${options.json}`)
  console.log(markdown(report))
  return 0
}
