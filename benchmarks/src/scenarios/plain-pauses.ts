// Measures the pauses and the memory of a snapshot and a restore of `createStateMachine` by size, with and without
// `concurrentSnapshots`, and those of a snapshot by the state's shape. Each measurement has a new process.
//
// The state is a `Map` of five-field records, which take about 105 B each in a snapshot and are changed in place. A
// single voter with `levelStorage` takes two snapshots beside a write every 20 ms, and a new process then restores the
// second. A block is the longest gap between two ticks of a 2 ms timer. It is also given in the main thread's CPU time,
// which other programs hardly affect.
//
// The row `shapes` groups the records in four ways, and adds a query every 20 ms that lists 100 records of one of 250
// tenants. Its baseline is the flat `Map` without queries, in the last of the checkouts.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { buildsOf, THIS_CHECKOUT } from '../cluster/checkouts.js'
import { Child } from '../cluster/child.js'
import type { PausesCalls, PausesSetup } from '../cluster/pauses-process.js'
import { SHAPES } from '../cluster/record-shapes.js'
import type { Progress, Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import { inTurns, type Rows, type Turns } from '../measure/turns.js'
import type { Table } from '../report/report.js'
import type { OptionsOf } from './options.js'

const PROGRAM = new URL('../cluster/pauses-process.js', import.meta.url)
const CONCURRENT = 'concurrent'
const TARGET_RECORDS = 1_000_000
const SNAPSHOT_BLOCK = 'longest block of a snapshot, ms'
const SNAPSHOT_CPU_BLOCK = 'longest block of a snapshot, CPU ms'
const SNAPSHOT_CPU = 'snapshot, CPU ms'
const SNAPSHOT_RSS = 'peak RSS of a snapshot, MiB'
const FLAT = { shape: 'flat', hasQueries: false } as const

type Options = OptionsOf<'plain-pauses'>
type Phase = (child: Child<PausesCalls>) => Promise<Rows>

export async function plainPausesBenchmark(options: Options, progress: Progress): Promise<Result> {
  const { checkouts, records, rounds, directory, snapshotModes } = options
  const systems = snapshotModes
    .filter((mode) => mode !== 'shapes')
    .flatMap((mode) => buildsOf(mode, checkouts).map((build) => ({ ...build, isConcurrent: mode === CONCURRENT })))
  const tables: Table[] = []
  let stallMs = Number.NaN
  for (const recordCount of records) {
    if (systems.length > 0) {
      const turns = await inTurns(systems, { rounds, progress }, (system) =>
        measure({ ...system, ...FLAT, recordCount, directory }, [measureSnapshots, measureRestore]),
      )
      tables.push(tableOf(`${recordCount} records`, turns))
      if (recordCount === TARGET_RECORDS) stallMs = figureOf(turns, CONCURRENT, SNAPSHOT_BLOCK)
    }
    if (snapshotModes.includes('shapes')) tables.push(await compareShapes(options, recordCount, progress))
  }
  return {
    notes: [
      `One voter with levelStorage, and a write every 20 ms. Longest blocks are the worst of ${rounds} rounds, the rest medians. CPU time is the main thread's.`,
    ],
    tables,
    figures: { 'snapshot-of-1M-keys-createStateMachine-longest-stall-ms': stallMs },
  }
}

/** Compares each shape, beside queries, with each checkout's flat shape without them. */
async function compareShapes(options: Options, recordCount: number, progress: Progress): Promise<Table> {
  const { checkouts, rounds, directory } = options
  const baselines = buildsOf('flat, no queries', checkouts).map((build) => ({ ...build, ...FLAT }))
  const shapes = SHAPES.map((shape) => ({ name: shape, checkout: THIS_CHECKOUT, shape, hasQueries: true }))
  const turns = await inTurns([...baselines, ...shapes], { rounds, progress }, (system) =>
    measure({ ...system, isConcurrent: true, recordCount, directory }, [measureSnapshots]),
  )
  const baseline = baselines.at(-1)?.name ?? ''
  const blocks = [SNAPSHOT_BLOCK, SNAPSHOT_CPU_BLOCK]
  const labels = [...blocks, SNAPSHOT_CPU, SNAPSHOT_RSS]
  return {
    title: `${recordCount} records with concurrentSnapshots, and a query for 100 records every 20 ms`,
    columns: ['', ...labels, `block / ${baseline}`, 'the same in CPU time'],
    rows: [...turns.keys()].map((name) => [
      name,
      ...labels.map((label) => figureOf(turns, name, label)),
      ...blocks.map((label) => figureOf(turns, name, label) / figureOf(turns, baseline, label)),
    ]),
  }
}

/** Runs each phase in a new process, on one directory. */
async function measure(given: PausesSetup, phases: readonly Phase[]): Promise<Rows> {
  mkdirSync(given.directory, { recursive: true })
  const setup = { ...given, directory: mkdtempSync(join(given.directory, 'plain-pauses-')) }
  const rows: Rows = {}
  try {
    for (const phase of phases) Object.assign(rows, await inProcess(setup, phase))
    return rows
  } finally {
    rmSync(setup.directory, { recursive: true, force: true })
  }
}

async function inProcess(setup: PausesSetup, run: Phase): Promise<Rows> {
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
    [SNAPSHOT_CPU_BLOCK]: Math.max(first.blockCpuMs, second.blockCpuMs),
    'worst write during a snapshot, ms': Math.max(first.worstWriteMs, second.worstWriteMs),
    'worst write during a snapshot, CPU ms': Math.max(first.worstWriteCpuMs, second.worstWriteCpuMs),
    'snapshot, ms': (first.ms + second.ms) / 2,
    [SNAPSHOT_CPU]: (first.cpuMs + second.cpuMs) / 2,
    [SNAPSHOT_RSS]: (await child.request('inspect', null)).peakRssMebibytes,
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
