// Measures a state in LevelDB that is far larger than the heap: loading it, restarting after SIGKILL, and adding a
// follower under write load. It compares a state machine that persists across restarts (it has the `disk` property)
// with one that is rebuilt at each start. Linux only.
//
// Each node is a process with `walStorage`, TCP, a heap of 256 MB and a `LevelState` with default options. Keys are
// hashes, values are 8 KiB of incompressible bytes, and a command holds 16 values. Smaller values cost more CPU time
// for the same state.
//
// - Loading: a single voter proposes with 16 commands in flight. Its CPU time includes generating the values.
// - Restart: at each size, the node takes a snapshot, overwrites 16 MiB and is killed, so every restart replays the
//   same amount of log. The time runs from spawning the process until a linearizable read returns. It is the median of
//   seven kills; `no-disk` gets only one above the smallest size. A kill leaves the page cache intact.
// - Join: at the largest size, an empty learner receives a snapshot while the leader writes 2 MiB/s. It has caught up
//   once it has applied what was committed 250 ms earlier. Then 1,000 of its records are verified.
//
// Anonymous memory is `RssAnon`, sampled every 10 ms. It excludes LevelDB's mapped tables, which the kernel can evict.
// A node's folder holds its log, snapshots and database.
import { type StatsFs, statfsSync } from 'node:fs'
import { setTimeout as wait } from 'node:timers/promises'
import { freePorts } from '../../../test/support/free-addresses.js'
import { UsageError } from '../base/command-line.js'
import { RECORDS_PER_COMMAND, VALUE_BYTES, type Variant, WRITERS } from '../cluster/large-state-calls.js'
import { HEAP_LIMIT_MB, type LargeStateProcess, LargeStateRun, type MemoryPeak } from '../cluster/large-state-run.js'
import { SAMPLE_MS } from '../measure/anonymous-memory.js'
import type { Progress, Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import { type Cell, cellText, type Table } from '../report/report.js'
import type { OptionsOf } from './options.js'

const MIB = 1024 * 1024
const RECORDS_PER_MIB = MIB / VALUE_BYTES
/**
 * The amount of log that a restart replays, in MiB. It is too little to trigger a snapshot under the default policy.
 */
const REPLAY_MIB = 16
/** Disk space needed for the databases, snapshots and logs of both nodes, as a multiple of the state's size. */
const COPIES: { readonly [V in Variant]: number } = { disk: 5, 'no-disk': 7 }
const SPARE_MIB = 512
/** The state is loaded in steps of this size, and progress is reported after each step. */
const LOAD_STEP_MIB = 256
const VERIFIED_RECORDS = 1_000
const POLL_MS = 250
const PROGRESS_MS = 15_000
/** A follower that has received this many snapshots is assumed never to catch up. */
const MAX_SNAPSHOTS = 4

const MEMORY = ['anonymous MB', 'heap MB']
const TABLES = {
  load: { title: 'Loading', columns: ['variant', 'up to MiB', 'duration s', 'CPU s', ...MEMORY, 'folder MiB'] },
  restart: {
    title: 'From a start after SIGKILL to the first linearizable read',
    columns: [
      'variant',
      'MiB',
      'kills',
      'log to replay MiB',
      'duration s',
      'range s',
      'ratio',
      'CPU s',
      'CPU time ratio',
      ...MEMORY,
    ],
  },
  join: {
    title: 'A follower joins under write load',
    columns: ['variant', 'MiB', 'snapshots', 'caught up after s', 'written meanwhile MiB', 'records verified'],
  },
  joinCost: {
    title: 'Resource usage during the join',
    columns: ['variant', 'node', 'CPU s', ...MEMORY, 'largest folder MiB'],
  },
}

type Options = OptionsOf<'large-state'>
type TableName = keyof typeof TABLES
type AddRow = (table: TableName, cells: readonly Cell[]) => void

interface Restart extends MemoryPeak {
  readonly seconds: number
  readonly cpuSeconds: number
  readonly replayedMiB: number
}

export async function largeStateBenchmark(options: Options, progress: Progress): Promise<Result> {
  const sizes = [...new Set(options.stateMebibytes)].sort((a, b) => a - b)
  checkMachine(options)
  const rows: Record<TableName, Cell[][]> = { load: [], restart: [], join: [], joinCost: [] }
  for (const variant of options.variants) {
    const report: Progress = (line) => progress(`${variant}: ${line}`)
    // A run takes many minutes, so each row is also shown as soon as it is known.
    const addRow: AddRow = (table, cells) => {
      rows[table].push([variant, ...cells])
      const labelled = cells.map((cell, at) => `${TABLES[table].columns[at + 1]} ${cellText(cell)}`)
      report(`${TABLES[table].title}: ${labelled.join('; ')}`)
    }
    await using run = new LargeStateRun(options.directory, { variant })
    await measureVariant({ run, addRow, report }, { ...options, variant, sizes })
  }
  const tables = (Object.keys(TABLES) as TableName[]).map((name): Table => ({ ...TABLES[name], rows: rows[name] }))
  return {
    notes: [
      `One voter with walStorage and LevelDB, --max-old-space-size=${HEAP_LIMIT_MB}. Incompressible values of ${VALUE_BYTES / 1024} KiB under random keys, ${RECORDS_PER_COMMAND} to a command, ${WRITERS} commands in flight.`,
      `Memory is the peak of samples every ${SAMPLE_MS} ms, in millions of bytes; anonymous memory is RssAnon. Times of restarts are medians.`,
      `The follower is a learner, and joins over TCP while the leader writes ${options.writeRate} MiB/s.`,
    ],
    tables,
  }
}

/** @throws UsageError if the benchmark can't run here */
function checkMachine({ directory, variants, stateMebibytes }: Options): void {
  if (process.platform !== 'linux') throw new UsageError('large-state reads /proc, so it needs Linux')
  const copies = Math.max(...variants.map((variant) => COPIES[variant]))
  const neededMiB = copies * Math.max(...stateMebibytes) + SPARE_MIB
  const { bavail, bsize, frsize }: StatsFs & { frsize?: number } = statfsSync(directory)
  const freeMiB = Math.floor((bavail * (frsize || bsize)) / MIB)
  if (freeMiB >= neededMiB) return
  throw new UsageError(
    `large-state needs ${neededMiB} MiB in '${directory}', which has ${freeMiB} MiB free: use a lower --mib or another --directory`,
  )
}

interface Context {
  readonly run: LargeStateRun
  readonly addRow: AddRow
  readonly report: Progress
}

interface Plan extends Options {
  readonly variant: Variant
  /** Sizes of the state in MiB, ascending. */
  readonly sizes: readonly number[]
}

async function measureVariant(context: Context, { variant, sizes, restarts: rounds, writeRate }: Plan): Promise<void> {
  const [first = '', second = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  const startLeader = () => context.run.start({ id: 'a', address: first, bootstraps: true })
  let leader = await startLeader()
  let loadedMiB = 0
  let smallest: readonly Restart[] | undefined
  for (const sizeMiB of sizes) {
    await load(context, leader, { fromMiB: loadedMiB, toMiB: sizeMiB })
    loadedMiB = sizeMiB
    // A state machine that isn't persistent takes minutes to rebuild a large state, so only one such restart is
    // measured, except at the smallest size.
    const kills = variant === 'disk' || smallest === undefined ? rounds : 1
    const restarts: Restart[] = []
    while (restarts.length < kills) {
      context.report(`kill ${restarts.length + 1} of ${kills} at ${sizeMiB} MiB`)
      const replayedMiB = await writeAndKill(leader, Math.min(REPLAY_MIB, ...sizes))
      const began = performance.now()
      leader = await startLeader()
      await leader.request('verify', { last: sizeMiB * RECORDS_PER_MIB - 1, samples: 1 })
      const seconds = (performance.now() - began) / 1_000
      restarts.push({ seconds, cpuSeconds: leader.cpuSeconds, replayedMiB, ...(await leader.takePeak()) })
    }
    smallest ??= restarts
    context.addRow('restart', [sizeMiB, ...restartCells(restarts, { smallest })])
  }
  await join(context, leader, { address: second, sizeMiB: loadedMiB, writeRate })
}

async function load(
  { addRow, report }: Context,
  leader: LargeStateProcess,
  { fromMiB, toMiB }: { readonly fromMiB: number; readonly toMiB: number },
): Promise<void> {
  await leader.request('ready', null)
  await leader.takePeak()
  const began = performance.now()
  const cpuBefore = leader.cpuSeconds
  const seconds = (): number => (performance.now() - began) / 1_000
  for (let doneMiB = fromMiB; doneMiB < toMiB;) {
    const nextMiB = Math.min(toMiB, doneMiB + LOAD_STEP_MIB)
    await leader.request('write', { first: doneMiB * RECORDS_PER_MIB, last: nextMiB * RECORDS_PER_MIB - 1 })
    doneMiB = nextMiB
    if (doneMiB < toMiB) report(`loaded ${doneMiB} of ${toMiB} MiB after ${Math.round(seconds())} s`)
  }
  const times = [seconds(), leader.cpuSeconds - cpuBefore]
  addRow('load', [toMiB, ...times, ...memoryCells([await leader.takePeak()]), leader.folderBytes / MIB])
}

/**
 * Takes a snapshot, writes `mebibytes` of log and kills the leader, so that a restart replays the same amount at every
 * state size. The writes overwrite records, so the state doesn't grow. Returns the size of the log to replay, in MiB.
 */
async function writeAndKill(leader: LargeStateProcess, mebibytes: number): Promise<number> {
  await leader.request('takeSnapshot', null)
  await leader.request('write', { first: 0, last: mebibytes * RECORDS_PER_MIB - 1 })
  const { lastIndex, snapshotIndex } = await leader.request('status', null)
  await leader.kill()
  return ((lastIndex - snapshotIndex) * RECORDS_PER_COMMAND) / RECORDS_PER_MIB
}

function restartCells(restarts: readonly Restart[], { smallest }: { readonly smallest: readonly Restart[] }): Cell[] {
  const medianOf = (field: keyof Restart, all = restarts): number => median(all.map((restart) => restart[field]))
  const ratioOf = (field: keyof Restart): number => medianOf(field) / medianOf(field, smallest)
  const seconds = restarts.map((restart) => restart.seconds)
  const range = [Math.min(...seconds), Math.max(...seconds)].map(cellText).join('..')
  const times = [medianOf('seconds'), range, ratioOf('seconds'), medianOf('cpuSeconds'), ratioOf('cpuSeconds')]
  return [restarts.length, medianOf('replayedMiB'), ...times, ...memoryCells(restarts)]
}

function memoryCells(peaks: readonly MemoryPeak[]): Cell[] {
  return (['anonymous', 'heap'] as const).map((kind) => Math.round(Math.max(...peaks.map((peak) => peak[kind])) / 1e6))
}

async function join(
  { run, addRow, report }: Context,
  leader: LargeStateProcess,
  { address, sizeMiB, writeRate }: { readonly address: string; readonly sizeMiB: number; readonly writeRate: number },
): Promise<void> {
  const follower = await run.start({ id: 'b', address, bootstraps: false })
  await leader.takePeak()
  const began = performance.now()
  const cpuBefore = { leader: leader.cpuSeconds, follower: follower.cpuSeconds }
  const first = sizeMiB * RECORDS_PER_MIB
  const addFollower = async (): Promise<Record<keyof Pair, number>> => {
    await leader.request('addLearner', { id: 'b', address })
    const folderBytes = await awaitCatchUp({ leader, follower }, report)
    await leader.request('stopWriting', null)
    return folderBytes
  }
  const [written, folderBytes] = await Promise.all([
    leader.request('keepWriting', { first, bytesPerSecond: writeRate * MIB }),
    addFollower(),
  ])
  const seconds = (performance.now() - began) / 1_000
  for (const [name, node] of [
    ['leader', leader],
    ['follower', follower],
  ] as const) {
    const cpuSeconds = node.cpuSeconds - cpuBefore[name]
    addRow('joinCost', [name, cpuSeconds, ...memoryCells([await node.takePeak()]), folderBytes[name] / MIB])
  }
  const samples = Math.min(VERIFIED_RECORDS, first)
  await follower.request('verify', { last: first + written - 1, samples })
  const { receivedSnapshots } = await follower.request('status', null)
  if (receivedSnapshots === 0) throw new Error('the follower caught up from the log, so no snapshot was measured')
  addRow('join', [sizeMiB, receivedSnapshots, seconds, written / RECORDS_PER_MIB, samples])
}

interface Pair {
  readonly leader: LargeStateProcess
  readonly follower: LargeStateProcess
}

/**
 * Waits until the follower has applied everything that the leader had committed one poll interval earlier. Returns the
 * peak size of each node's folder.
 */
async function awaitCatchUp({ leader, follower }: Pair, report: Progress): Promise<Record<keyof Pair, number>> {
  const largest = { leader: 0, follower: 0 }
  const began = performance.now()
  let reported = { activity: '', at: began }
  for (;;) {
    const ahead = await leader.request('status', null)
    await wait(POLL_MS)
    const behind = await follower.request('status', null)
    largest.leader = Math.max(largest.leader, leader.folderBytes)
    largest.follower = Math.max(largest.follower, follower.folderBytes)
    if (behind.lastApplied >= ahead.commitIndex) return largest
    if (behind.receivedSnapshots >= MAX_SNAPSHOTS) {
      throw new Error(`the follower hasn't caught up after ${MAX_SNAPSHOTS} snapshots: try a lower --rate`)
    }
    // Report only large snapshots. A persistent state machine also causes tiny, frequent ones (checkpoints).
    const snapshot = [behind, ahead]
      .map((status) => status.snapshotProgress)
      .find((each) => (each?.doneBytes ?? 0) >= MIB)
    const activity = snapshot?.activity ?? ''
    const now = performance.now()
    if (activity === reported.activity && now - reported.at < PROGRESS_MS) continue
    reported = { activity, at: now }
    const detail =
      snapshot === undefined ? '' : `; ${activity} a snapshot, at ${Math.round(snapshot.doneBytes / MIB)} MiB`
    const lag = ahead.commitIndex - behind.lastApplied
    report(`after ${Math.round((now - began) / 1_000)} s the follower lacks ${lag} entries${detail}`)
  }
}
