// Measures the peak memory of real processes while a large snapshot is written, sent over TCP, restored and backed up.
// The state machine holds nothing, so a peak that grows with the snapshot is the library's fault (H61).
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { freePorts } from '../../../test/support/free-addresses.js'
import { Child } from '../cluster/child.js'
import { running } from '../cluster/running.js'
import type { SnapshotCalls, SnapshotSetup } from '../cluster/snapshot-calls.js'
import type { Store } from '../cluster/stores.js'
import { SAMPLE_MS } from '../measure/peak-memory.js'
import type { Progress, Result } from '../measure/rounds.js'
import type { OptionsOf } from './options.js'

const PROGRAM = new URL('../cluster/snapshot-process.js', import.meta.url)
const MIB = 1024 * 1024
/** The slow follower alternates between being frozen and running, for these times in ms. */
const SLOW = { frozenMs: 100, runningMs: 100 }

type Process = Child<SnapshotCalls>
type Row = readonly [store: Store, step: string, heapAndExternalMiB: number, rssMiB: number, seconds: number]

export async function snapshotMemoryBenchmark(
  { directory, stores, mebibytes }: OptionsOf<'snapshot-memory'>,
  progress: Progress,
): Promise<Result> {
  const rows: Row[] = []
  for (const store of stores) {
    await using run = new Run(store, directory, progress)
    await measureSteps(run, mebibytes * MIB)
    rows.push(...run.rows)
  }
  const columns = ['store', 'process', 'heap + external MiB', 'RSS MiB', 'duration s']
  return {
    notes: [
      `A snapshot of ${mebibytes} MiB from a state machine that holds nothing; one run per store.`,
      `Each process samples its memory every ${SAMPLE_MS} ms. The peaks include garbage that wasn't collected yet.`,
    ],
    tables: [{ title: 'Peak memory with a large snapshot', columns, rows }],
  }
}

async function measureSteps(run: Run, sizeBytes: number): Promise<void> {
  const [first = '', second = '', third = ''] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const a = { id: 'a', address: first }
  const b = { id: 'b', address: second }
  const c = { id: 'c', address: third }
  const leader = run.fork(a)
  const fast = run.fork(b)
  const slow = run.fork(c)
  await run.measure({ 'starts empty': leader }, () => leader.request('start', { bootstraps: true }))
  await run.measure({ writes: leader }, () => leader.request('takeSnapshot', { sizeBytes }))

  for (const follower of [fast, slow]) await follower.request('start', { bootstraps: false })
  const transfer = {
    'sends to two followers': leader,
    'receives and restores': fast,
    'receives and restores, paused half of the time': slow,
  }
  await run.measure(transfer, async () => {
    for (const learner of [b, c]) await leader.request('addLearner', learner)
    await Promise.all([
      fast.request('awaitState', { sizeBytes }),
      slowDown(slow, slow.request('awaitState', { sizeBytes })),
    ])
  })

  const file = join(run.directory, 'state.backup')
  await run.measure({ 'backs up to a file': leader }, () => leader.request('backUp', { file }))
  for (const process of [fast, slow, leader]) await process.request('stop', null)

  const recovering = run.fork(b)
  await run.measure({ 'recovers the cluster': recovering }, () => recovering.request('recoverCluster', null))
  const restoring = run.fork({ ...a, id: 'd' })
  await run.measure({ 'restores the backup': restoring }, () => restoring.request('restoreBackup', { file }))
  const starting = run.fork({ ...a, id: 'd' })
  await run.measure({ 'restores at startup': starting }, async () => {
    const restoredBytes = await starting.request('start', { bootstraps: false })
    if (restoredBytes !== sizeBytes) throw new Error(`${restoredBytes} of ${sizeBytes} bytes were restored`)
  })
}

/** Freezes the process for half of the time, until `work` settles. */
async function slowDown(process: Process, work: Promise<unknown>): Promise<void> {
  let isOver = false
  const end = (): void => void (isOver = true)
  work.then(end, end)
  while (!isOver) {
    process.pause()
    await wait(SLOW.frozenMs)
    process.resume()
    await wait(SLOW.runningMs)
  }
  await work
}

/** The processes, files and results for one store. Disposing it kills the processes and removes the files. */
class Run implements AsyncDisposable {
  readonly directory: string
  readonly rows: Row[] = []
  readonly #store: Store
  readonly #progress: Progress
  readonly #processes: Process[] = []

  constructor(store: Store, parent: string, progress: Progress) {
    mkdirSync(parent, { recursive: true })
    this.directory = mkdtempSync(resolve(parent, 'snapshot-memory-'))
    this.#store = store
    this.#progress = progress
    running.add(this)
  }

  /** Starts a process. Processes with the same id share a directory. */
  fork(member: Pick<SnapshotSetup, 'id' | 'address'>): Process {
    const setup: SnapshotSetup = { ...member, store: this.#store, directory: join(this.directory, member.id) }
    const process = new Child<SnapshotCalls>(setup, PROGRAM)
    this.#processes.push(process)
    return process
  }

  /** Runs a step, and adds a row with the peak memory of each process. The keys of `processes` label the rows. */
  async measure(processes: Readonly<Record<string, Process>>, step: () => Promise<unknown>): Promise<void> {
    this.#progress(`${this.#store}: ${Object.keys(processes).join('; ')}`)
    for (const process of Object.values(processes)) await process.request('peak', null)
    const began = performance.now()
    await step()
    const seconds = (performance.now() - began) / 1_000
    for (const [label, process] of Object.entries(processes)) {
      const { heapAndExternal, rss } = await process.request('peak', null)
      this.rows.push([this.#store, label, Math.round(heapAndExternal / MIB), Math.round(rss / MIB), seconds])
    }
  }

  end(): void {
    for (const process of this.#processes) void process.kill()
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 })
    running.delete(this)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((process) => process.kill()))
    this.end()
  }
}
