// Records the environment of a measurement, without which its figures are meaningless: machine, versions and background
// load.
import { spawnSync } from 'node:child_process'
import { arch, availableParallelism, cpus, platform, release, totalmem } from 'node:os'
import { setTimeout as wait } from 'node:timers/promises'

export interface Conditions {
  readonly date: string
  /** Commit of the measured source, with `+` if it has uncommitted changes; `unknown` outside a repository. */
  readonly commit: string
  readonly node: string
  readonly machine: string
  /** Share of CPU time used by other programs just before the run. */
  readonly busyRatio: number
  /** Baseline latencies without the library, in µs. */
  readonly bareUs?: { readonly durableWrite: number; readonly roundTrip: number; readonly systemCall: number }
}

/** CPU utilization below which the machine counts as idle. */
const IDLE_RATIO = 0.1
const SAMPLE_MS = 500

/** Waits up to `idleSeconds` for the machine to become idle. If it stays busy, that is noted in the report. */
export async function idleConditions(idleSeconds: number, progress: (line: string) => void): Promise<Conditions> {
  const end = performance.now() + idleSeconds * 1_000
  let busyRatio = await measureBusy()
  if (busyRatio > IDLE_RATIO && performance.now() < end) progress('waiting until the machine is idle')
  while (busyRatio > IDLE_RATIO && performance.now() < end) busyRatio = await measureBusy()
  if (busyRatio > IDLE_RATIO) {
    progress(`other programs use ${Math.round(busyRatio * 100)} % of the processors: trust ratios only`)
  }
  return conditions(busyRatio)
}

function conditions(busyRatio: number): Conditions {
  const gib = Math.round(totalmem() / 2 ** 30)
  const cpu = cpus()[0]?.model.trim() ?? 'unknown processor'
  return {
    date: new Date().toISOString().slice(0, 10),
    commit: commit(),
    node: process.version,
    machine: `${availableParallelism()} × ${cpu}, ${gib} GiB, ${platform()} ${release()} ${arch()}`,
    busyRatio,
  }
}

async function measureBusy(): Promise<number> {
  const before = processorTimes()
  await wait(SAMPLE_MS)
  const after = processorTimes()
  const all = after.all - before.all
  return all === 0 ? 0 : 1 - (after.idle - before.idle) / all
}

function processorTimes(): { readonly all: number; readonly idle: number } {
  let all = 0
  let idle = 0
  for (const { times } of cpus()) {
    idle += times.idle
    all += times.idle + times.user + times.sys + times.nice + times.irq
  }
  return { all, idle }
}

function commit(): string {
  const head = git('rev-parse', '--short', 'HEAD')
  if (head === null) return 'unknown'
  return git('status', '--porcelain', '--untracked-files=no', '--', 'src') === '' ? head : `${head}+`
}

function git(...args: readonly string[]): string | null {
  const { status, stdout } = spawnSync('git', [...args], { encoding: 'utf8' })
  return status === 0 ? stdout.trim() : null
}
