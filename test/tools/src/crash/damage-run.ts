// Damages one file of a log, each time in a fresh copy, reopens the store, and records what it reports and what is
// lost, one table row per case (H81, H88). Runs once with a cleanly closed log, and once with a log whose process was
// killed.
import { spawn } from 'node:child_process'
import { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { copyDirectory } from './copied-directory.js'
import type { Verdict } from './crash-checker-main.js'
import { batchRecordsOf } from './crash-stores.js'
import { DAMAGE_TARGETS, type DamageTarget } from './damage-targets.js'
import { type Damage, type DamagedFile, DAMAGES } from './damages.js'

interface DamageRunOptions {
  readonly store: string
  /** An existing directory, in which the run creates a temporary one. */
  readonly directory: string
  readonly onProgress: (line: string) => void
}

/** How the process that wrote the log ended. */
type Ending = 'closed' | 'killed'

export interface DamageRow {
  readonly ending: Ending
  /** The file, and the damage done to it. */
  readonly file: string
  readonly done: string
  /** What the store reports on opening, or on a later read. */
  readonly says: string
  /** What is silently missing; null if nothing is. */
  readonly lost: string | null
}

interface DamageTotals {
  readonly rows: readonly DamageRow[]
  /** LevelDB's batch records in the undamaged log. */
  readonly batchRecords: number
}

/** Number of writes before the older copy is taken, and in total: enough to fill more than one file. */
const OLDER_WRITES = 38
const WRITES = 45
const WRITER = fileURLToPath(new URL('../../dist/crash/crash-writer-main.js', import.meta.url))
const CHECKER = fileURLToPath(new URL('../../dist/crash/crash-checker-main.js', import.meta.url))

export async function runDamage(options: DamageRunOptions): Promise<DamageTotals> {
  const { store, onProgress } = options
  const root = await mkdtemp(join(options.directory, 'helios-damage-'))
  const rows: DamageRow[] = []
  let batchRecords = 0
  try {
    for (const ending of ['closed', 'killed'] as const) {
      const log = await makeLog(store, join(root, ending), ending)
      if (ending === 'closed') batchRecords = await batchRecordsOf(store, log.directory)
      for (const target of DAMAGE_TARGETS[store] ?? []) {
        for (const damage of DAMAGES) {
          const row = await tryDamage({ ...options, root, ending, log }, target, damage)
          if (row === null) continue
          rows.push(row)
          onProgress(`${store}, ${ending}: ${row.file} ${row.done}: ${row.lost === null ? 'nothing' : row.lost} lost`)
        }
      }
    }
    return { rows, batchRecords }
  } finally {
    await rm(root, { recursive: true, force: true })
  }
}

interface MadeLog {
  readonly directory: string
  readonly older: string
}

async function makeLog(store: string, root: string, ending: Ending): Promise<MadeLog> {
  const log = { directory: join(root, 'log'), older: join(root, 'older') }
  await write([store, log.directory, String(OLDER_WRITES)])
  await copyDirectory(log.directory, log.older)
  await write([store, log.directory, String(WRITES - OLDER_WRITES), ...(ending === 'killed' ? ['wait'] : [])])
  return log
}

/** Runs the writer. Resolves when it has closed the store, or has been killed after its last write. */
async function write(args: readonly string[]): Promise<void> {
  const writer = spawn(process.execPath, [WRITER, ...args], { stdio: ['ignore', 'pipe', 'inherit'] })
  const exit = new Promise((resolve) => writer.on('exit', resolve))
  for await (const line of createInterface({ input: writer.stdout })) if (line === 'idle') writer.kill('SIGKILL')
  await exit
}

interface Attempt {
  readonly store: string
  readonly root: string
  readonly ending: Ending
  readonly log: MadeLog
}

/**
 * Applies one kind of damage to a copy of the log. Returns null if the file doesn't exist or the damage doesn't apply
 * to it.
 */
async function tryDamage(
  { store, root, ending, log }: Attempt,
  target: DamageTarget,
  { done, fits, hit }: Damage,
): Promise<DamageRow | null> {
  if (target.damages?.includes(done) === false) return null
  const copy = join(root, 'copy')
  await copyDirectory(log.directory, copy)
  try {
    const file = await findFile(copy, log.older, target)
    if (file === null || !fits(file)) return null
    await hit(file)
    const verdict = await runChecker(store, copy)
    return { ending, file: target.name, done, says: describeReport(verdict, copy), lost: describeLoss(verdict) }
  } finally {
    await rm(copy, { recursive: true, force: true })
  }
}

async function findFile(directory: string, older: string, target: DamageTarget): Promise<DamagedFile | null> {
  const { path, which, headerBytes = 0 } = target
  const found: (DamagedFile & { readonly name: string })[] = []
  for (const name of (await readdir(directory, { recursive: true })).toSorted()) {
    if (!path.test(name)) continue
    const bytes = await readFile(join(directory, name))
    const usedBytes = bytes.findLastIndex((byte) => byte !== 0) + 1
    const olderPath = await stat(join(older, name)).then(
      () => join(older, name),
      () => null,
    )
    found.push({ name, path: join(directory, name), olderPath, sizeBytes: bytes.byteLength, usedBytes })
  }
  return found.filter(({ usedBytes }) => usedBytes > headerBytes).at(which === 'newest' ? -1 : 0) ?? null
}

async function runChecker(store: string, directory: string): Promise<Verdict | string> {
  const opener = spawn(process.execPath, [CHECKER, store, directory, String(WRITES)], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const exit = new Promise<string>((resolve) => opener.on('exit', (code, signal) => resolve(signal ?? `code ${code}`)))
  const [stdout, stderr] = await Promise.all([text(opener.stdout), text(opener.stderr)])
  const end = await exit
  return stdout === '' ? `the process ends by ${end}: ${stderr.trim().split('\n')[0]}` : (JSON.parse(stdout) as Verdict)
}

function describeReport(verdict: Verdict | string, directory: string): string {
  if (typeof verdict === 'string') return verdict
  const { said, isRefused } = verdict
  if (said === null) return 'it starts'
  // Strip the advice, which is the same for all damage, and this run's temporary path.
  const short = said
    .replace(/\. Leave this node off.*$/s, '')
    .replaceAll(directory, 'data')
    .replace(': ', '`: ')
  return isRefused ? `\`${short}` : `it starts, and a read says \`${short}`
}

function describeLoss(verdict: Verdict | string): string | null {
  if (typeof verdict === 'string') return null
  const { missing, wrong } = verdict
  const parts = [...(missing > 0 ? [`the last ${missing} of ${WRITES} writes`] : []), ...wrong]
  return parts.length === 0 ? null : parts.slice(0, 3).join('; ')
}
