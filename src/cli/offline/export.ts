// `helios-raft export`: prints the plain states of a backup, or a Level database, as JSON lines. Each line of a database
// is an operation for `db.batch`.
import { isUtf8 } from 'node:buffer'
import { ALL_KEYS, databaseOf, KeySpace, splitKey, withPrefix } from '../../abstract-level/keys.js'
import { bytesOf, ExtendedValue } from '../../abstract-level/state/extended-values.js'
import type { LevelStore } from '../../abstract-level/state/level-store.js'
import type { ValueEntry } from '../../abstract-level/state/merged-view.js'
import { EXTENDED } from '../../abstract-level/state/system-keys.js'
import { CommandError, EXIT, parseArguments, UsageError } from '../command.js'
import type { Terminal } from '../terminal.js'
import { isFile } from './backup-file.js'
import { choose, type LevelSource, withLevelOfBackup, withLevelOfNode } from './level-source.js'
import { type BackupState, printPlainState, readStates } from './plain-source.js'

export const HELP: string = `Usage: helios-raft export DIRECTORY|BACKUP [OPTION...] > FILE

Prints a state as JSON lines. It changes nothing.

From a backup, it prints the states from createStateMachine, one record per line in a stable order, each followed by its
idempotency keys. To see how two members differ, compare backups that end at the same entry, which stderr shows:

  diff <(helios-raft export a.backup) <(helios-raft export b.backup)

If a backup or a stopped node has a LevelState, it prints the keys and values of one database instead. Each line is a put
for db.batch. A backup is unpacked in TMPDIR.

  --state NAME      print only this state, such as shop/orders
  --database NAME   which database of a LevelState, if there are several
  --allow-stale     export a node's state even if its log has later commands for it, or is damaged`

const FLAGS = ['state', 'database', 'allow-stale'] as const
/** Larger values are always in base64. Escaped as text, they could exceed the longest possible string. */
const MAX_TEXT_BYTES = 16 * 1024 * 1024
const UNKNOWN_FORMAT = 'it is neither from createStateMachine nor a LevelState'

interface ExportRequest {
  readonly state: string | undefined
  readonly database: string | undefined
  readonly terminal: Terminal
}

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, FLAGS, ['DIRECTORY|BACKUP'])
  const path = operands['DIRECTORY|BACKUP']
  const request = { state: flags.state, database: flags.database, terminal }
  if (await isFile(path)) {
    await exportBackup(path, request)
  } else {
    const allowsStale = flags['allow-stale'] === true
    await withLevelOfNode(path, { ...request, allowsStale }, (source) => exportLevel(source, request))
  }
  return EXIT.ok
}

async function exportBackup(file: string, request: ExportRequest): Promise<void> {
  const { terminal } = request
  const { backup, states } = await readStates(file, terminal)
  const chosen = chooseStates(states, request.state)
  const level = chosen.find(({ format }) => format === 'level')
  if (level === undefined && request.database !== undefined) {
    throw new UsageError('--database is only for a LevelState: leave it out')
  }
  for (const { name, format } of request.state === undefined ? states : []) {
    if (format === 'unknown') terminal.warn(`skipped the state '${name}': ${UNKNOWN_FORMAT}`)
    else if (format === 'plain' && level) terminal.warn(`skipped the state '${name}': export it with --state ${name}`)
  }
  if (level) return await withLevelOfBackup(backup, { ...level, terminal }, (source) => exportLevel(source, request))
  // Not on stdout, where it would be a difference between equal states.
  terminal.warn(`'${file}' holds the state up to entry ${backup.index} of cluster ${backup.clusterId}`)
  for (const state of chosen) if (!(await printPlainState(state, terminal))) return
}

/** Returns the state that `--state` names; by default the LevelState, or without one, all plain states. */
function chooseStates(states: readonly BackupState[], given: string | undefined): readonly BackupState[] {
  const namesOf = (some: readonly BackupState[]): readonly string[] => some.map(({ name }) => name)
  const readable = states.filter(({ format }) => format !== 'unknown')
  if (readable.length === 0) {
    throw new CommandError(
      `nothing to export from the state ${namesOf(states).join(', ')}: ${UNKNOWN_FORMAT}. ` +
        'Restore the backup into a new directory with `helios-raft restore`, and read the state with your program',
    )
  }
  const levels = readable.filter(({ format }) => format === 'level')
  if (given === undefined && levels.length <= 1) return levels.length === 1 ? levels : readable
  const chosenName = choose(namesOf(readable), { flag: 'state', given })
  return readable.filter(({ name }) => name === chosenName)
}

async function exportLevel(source: LevelSource, { database, terminal }: ExportRequest): Promise<void> {
  const name = choose(await databasesIn(source.store), { flag: 'database', given: database })
  await printDatabase(source, name, terminal)
}

async function printDatabase(
  { store, index, timestamp }: LevelSource,
  name: string,
  terminal: Terminal,
): Promise<void> {
  if (terminal.isInteractive) terminal.endStep()
  else terminal.begin('exporting', { unit: 'keys' })
  const range = withPrefix(new KeySpace(name).prefix)
  const view = store.clientView(range)
  try {
    let count = 0
    for await (const page of view.pages(range)) {
      if (!(await terminal.printJson(page.map((entry) => putOf(entry, timestamp))))) return
      terminal.advance(page.length)
      count += page.length
    }
    terminal.warn(`${count} keys of the database '${name}', up to entry ${index}`)
  } finally {
    view.close()
  }
}

/** Lists the databases by seeking past each one, in every table that can hold keys. */
async function databasesIn(store: LevelStore): Promise<readonly string[]> {
  const uploads = store.catalog.header?.uploads ?? []
  const prefixes = new Set(uploads.filter(({ stage }) => stage === 'committed').map(({ database }) => database))
  const view = store.view()
  try {
    for (const table of ['', EXTENDED]) {
      // Start after the system keys, whose database has an empty name.
      for (let range = { ...withPrefix(table), gte: `${table}\x01` }; range.gte < range.lt;) {
        const page = await view.page(range, 1, true)
        const prefix = page.entries[0] && databaseOf(page.entries[0][0].slice(table.length))
        if (prefix !== undefined) prefixes.add(prefix)
        range = { ...range, gte: prefix === undefined ? page.range.lt : table + prefix + ALL_KEYS.lt }
      }
    }
  } finally {
    view.close()
  }
  return [...prefixes].sort().map((prefix) => splitKey(prefix).database)
}

/** @param now - the log time from which a key's remaining time to live counts */
function putOf([stored, found]: ValueEntry, now: number): object {
  const [key, keyEncoding] = encoded(splitKey(stored).bytes)
  const [value, valueEncoding] = encoded(bytesOf(found))
  const expiresAt = found instanceof ExtendedValue ? -found.record.expiry : 0
  const expiry = expiresAt === 0 ? {} : { ttlMs: Math.max(1, Math.ceil(expiresAt - now)) }
  return { type: 'put', key, value, keyEncoding, valueEncoding, ...expiry }
}

function encoded(bytes: Buffer): readonly [text: string, encoding: 'utf8' | 'base64'] {
  const encoding = bytes.length <= MAX_TEXT_BYTES && isUtf8(bytes) ? 'utf8' : 'base64'
  return [bytes.toString(encoding), encoding]
}
