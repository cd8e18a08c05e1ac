// Measures an application's startup time, from `node app.mjs` to its first completed call, broken down by phase.
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { UsageError } from '../base/command-line.js'
import { Apps, type Start, startEmpty } from '../cluster/apps.js'
import { libraryFolderOf, THIS_CHECKOUT } from '../cluster/checkouts.js'
import { type Progress, type Result, spreadCells } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import type { Table } from '../report/report.js'
import type { OptionsOf } from './options.js'

export async function startBenchmark(options: OptionsOf<'start'>, progress: Progress): Promise<Result> {
  const { directory, rounds } = options
  const library = libraryIn(options.package === '' ? libraryFolderOf(THIS_CHECKOUT) : options.package)
  const starts = new Map<string, Start[]>()
  const add = (name: string, start: Start) => starts.set(name, [...(starts.get(name) ?? []), start])
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    add('an empty process', await startEmpty())
    await using apps = new Apps(directory, library)
    add('three processes bootstrap a cluster', await apps.create())
    add('a follower restarts after close()', await apps.restartFollower('close'))
    add('a follower restarts after SIGKILL', await apps.restartFollower('kill'))
  }
  return {
    notes: [
      `Each process imports helios-raft/cluster, calls openCluster with a directory and no secret, and sets one key of a map; medians of ${rounds} rounds.`,
      'The slowest of the three processes counts. The log of a restarted follower is nearly empty; `restart` measures long ones.',
    ],
    tables: [startTable(starts)],
  }
}

/** @throws UsageError */
function libraryIn(folder: string): string {
  const file = resolve(folder, 'dist/cluster/index.js')
  if (existsSync(file)) return pathToFileURL(file).href
  throw new UsageError(`${file} doesn't exist: --package must be the unpacked package, such as data/package`)
}

/** Builds the startup table. Each column is a separate median, so the steps may not add up to the total. */
export function startTable(starts: ReadonlyMap<string, readonly Start[]>): Table {
  const rows = [...starts].map(([name, rounds]) => {
    const all = rounds.map(stepsOf)
    const steps = STEPS.map((step) => median(all.map((each) => each[step])))
    return [name, ...spreadCells(all.map(({ total }) => total)), ...steps]
  })
  const steps = ['Node itself', 'loading modules', 'opening', 'first call', 'processor time']
  return {
    title: 'From `node app.mjs` to the first completed call, ms',
    columns: ['start', 'total', 'shortest', 'longest', ...steps],
    rows,
  }
}

const STEPS = ['node', 'loading', 'opening', 'call', 'cpuMs'] as const

function stepsOf({ spawned, processes }: Start) {
  const last = processes.reduce((latest, each) => (each.answered > latest.answered ? each : latest))
  const { firstLine, loaded, opened, answered, cpuMs } = last
  return {
    total: answered - spawned,
    node: firstLine - spawned,
    loading: loaded - firstLine,
    opening: opened - loaded,
    call: answered - opened,
    cpuMs,
  }
}
