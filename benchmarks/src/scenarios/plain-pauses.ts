// Measures the pauses and the memory of a snapshot and a restore of `createStateMachine` by size, with and without
// `concurrentSnapshots`. Other checkouts run without the option. Each measurement has a new process.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { buildsOf, THIS_CHECKOUT } from '../cluster/checkouts.js'
import { Child } from '../cluster/child.js'
import type { PausesCalls, PausesSetup } from '../cluster/pauses-process.js'
import type { Progress, Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import { inTurns, type Rows, type Turns } from '../measure/turns.js'
import type { Table } from '../report/report.js'
import type { OptionsOf } from './options.js'

const PROGRAM = new URL('../cluster/pauses-process.js', import.meta.url)
const CONCURRENT = 'concurrent'
const TARGET_RECORDS = 1_000_000
const SNAPSHOT_BLOCK = 'longest block of a snapshot, ms'

export async function plainPausesBenchmark(
  { checkouts, records, rounds, directory, snapshotModes }: OptionsOf<'plain-pauses'>,
  progress: Progress,
): Promise<Result> {
  const systems = [{ name: CONCURRENT, checkout: THIS_CHECKOUT }, ...buildsOf('one-step', checkouts)].filter(
    ({ name, checkout }) => checkout !== THIS_CHECKOUT || snapshotModes.some((mode) => mode === name),
  )
  const tables: Table[] = []
  let stallMs = Number.NaN
  for (const recordCount of records) {
    const turns = await inTurns(systems, { rounds, progress }, ({ name, checkout }) =>
      measure({ checkout, isConcurrent: name === CONCURRENT, recordCount, directory }),
    )
    tables.push(tableOf(`${recordCount} records`, turns))
    if (recordCount === TARGET_RECORDS) stallMs = figureOf(turns, CONCURRENT, SNAPSHOT_BLOCK)
  }
  return {
    notes: [
      `One voter with levelStorage, and a write every 20 ms. Longest blocks are the worst of ${rounds} rounds, the rest medians. CPU time is the main thread's.`,
    ],
    tables,
    figures: { 'snapshot-of-1M-keys-createStateMachine-longest-stall-ms': stallMs },
  }
}

async function measure(given: PausesSetup): Promise<Rows> {
  mkdirSync(given.directory, { recursive: true })
  const setup = { ...given, directory: mkdtempSync(join(given.directory, 'plain-pauses-')) }
  try {
    return { ...(await inProcess(setup, measureSnapshots)), ...(await inProcess(setup, measureRestore)) }
  } finally {
    rmSync(setup.directory, { recursive: true, force: true })
  }
}

async function inProcess(setup: PausesSetup, run: (child: Child<PausesCalls>) => Promise<Rows>): Promise<Rows> {
  const child = new Child<PausesCalls>(setup, PROGRAM)
  try {
    const rows = await run(child)
    const { recordCount } = await child.request('inspect', null)
    if (recordCount !== setup.recordCount) {
      throw new Error(`the state has ${recordCount} of ${setup.recordCount} records`)
    }
    return rows
  } finally {
    await child.kill()
  }
}

/** Takes two snapshots: V8 compiles the code during the first, and finds objects more slowly in the second. */
async function measureSnapshots(child: Child<PausesCalls>): Promise<Rows> {
  await child.request('start', null)
  await child.request('fill', null)
  const filled = await child.request('inspect', null)
  const first = await child.request('snapshot', null)
  const second = await child.request('snapshot', null)
  return {
    'peak RSS before a snapshot, MiB': filled.peakRssMebibytes,
    [SNAPSHOT_BLOCK]: Math.max(first.blockMs, second.blockMs),
    'longest block of a snapshot, CPU ms': Math.max(first.blockCpuMs, second.blockCpuMs),
    'worst write during a snapshot, ms': Math.max(first.worstWriteMs, second.worstWriteMs),
    'worst write during a snapshot, CPU ms': Math.max(first.worstWriteCpuMs, second.worstWriteCpuMs),
    'snapshot, ms': (first.ms + second.ms) / 2,
    'snapshot, CPU ms': (first.cpuMs + second.cpuMs) / 2,
    'peak RSS of a snapshot, MiB': (await child.request('inspect', null)).peakRssMebibytes,
  }
}

async function measureRestore(child: Child<PausesCalls>): Promise<Rows> {
  const { blockMs, blockCpuMs, ms, cpuMs } = await child.request('start', null)
  return {
    'longest block of a restore, ms': blockMs,
    'longest block of a restore, CPU ms': blockCpuMs,
    'restore, ms': ms,
    'restore, CPU ms': cpuMs,
    'peak RSS of a restore, MiB': (await child.request('inspect', null)).peakRssMebibytes,
  }
}

function tableOf(title: string, turns: Turns): Table {
  const names = [...turns.keys()]
  const others = turns.has(CONCURRENT) ? names.filter((name) => name !== CONCURRENT) : []
  const rows = Object.keys([...turns.values()][0]?.[0] ?? {}).map((label) => [
    label,
    ...names.map((name) => figureOf(turns, name, label)),
    ...others.map((name) => figureOf(turns, CONCURRENT, label) / figureOf(turns, name, label)),
  ])
  return { title, columns: ['', ...names, ...others.map((name) => `${CONCURRENT} / ${name}`)], rows }
}

function figureOf(turns: Turns, name: string, label: string): number {
  const values = turns.get(name)?.map((rows) => rows[label] ?? Number.NaN) ?? [Number.NaN]
  return label.startsWith('longest') ? Math.max(...values) : median(values)
}
