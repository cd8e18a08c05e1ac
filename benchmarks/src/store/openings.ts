// Measures how long each store takes to open a long log after a crash.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { progress } from '../base/command-line.js'
import { randomPayloads } from '../measure/payloads.js'
import { orderForRound, spreadCells } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import type { StoreOptions } from './options.js'
import { NODE_OPEN_OPTIONS } from '../base/node-open-options.js'
import { ENTRY_BYTES, LOG_STORES, type LogStoreName } from './writers.js'

/** Log length that the figures' names state. */
const USUAL_ENTRIES = 1_000_000
/** Number of measured opens per log. */
const OPENINGS = 7
const program = fileURLToPath(new URL('./open-log.js', import.meta.url))

/** @param root - directory for the files */
export async function measureOpenings({ entries }: StoreOptions, root: string) {
  const names = Object.keys(LOG_STORES) as LogStoreName[]
  const seconds = new Map(names.map((name) => [name, [] as number[]]))
  for (const name of names) {
    progress(`a log of ${entries} entries in ${name}`)
    await fill(name, join(root, `long-${name}`), entries)
  }
  // The first open isn't measured, because it follows a clean close.
  for (let round = 0; round <= OPENINGS; round++) {
    for (const name of orderForRound(names, round)) {
      const ms = Number(open(name, join(root, `long-${name}`)))
      if (round > 0) seconds.get(name)?.push(ms / 1_000)
    }
  }
  const rows = names.map((name) => [name, ...spreadCells(seconds.get(name) ?? [])])
  const table = { title: 'Opening a long log', columns: ['log', 's', 'shortest', 'longest'], rows }
  const named = entries === USUAL_ENTRIES ? names : []
  const figures = named.map((name) => [`open-1M-entries-${name}-s`, median(seconds.get(name) ?? [])] as const)
  return { table, figures: Object.fromEntries(figures) }
}

/** Opens the log in a child process and returns its output. */
function open(name: LogStoreName, directory: string): string {
  const { status, signal, stdout, stderr } = spawnSync(process.execPath, [program, name, directory], {
    encoding: 'utf8',
  })
  if (stdout === '') throw new Error(`${name} was not opened: ${signal ?? status}: ${stderr}`)
  return stdout.trim()
}

async function fill(name: LogStoreName, directory: string, entries: number): Promise<void> {
  const store = LOG_STORES[name](directory)
  await store.open(NODE_OPEN_OPTIONS)
  const data = Array.from({ length: 2_000 }, randomPayloads(ENTRY_BYTES))
  for (let first = 1; first <= entries; first += data.length) {
    const batch = data.slice(0, entries - first + 1)
    await store.write({
      entries: batch.map((payload, at) => ({
        index: first + at,
        term: 1,
        type: 'command',
        timestamp: 0,
        data: payload,
      })),
    })
  }
  await store.close()
}
