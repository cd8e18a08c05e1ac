// `helios-raft export`: prints a Level database as JSON lines, each of which is an operation for `db.batch`.
import { isUtf8 } from 'node:buffer'
import { ALL_KEYS, databaseOf, KeySpace, splitKey, withPrefix } from '../../abstract-level/keys.js'
import { bytesOf, ExtendedValue } from '../../abstract-level/state/extended-values.js'
import type { LevelStore } from '../../abstract-level/state/level-store.js'
import type { ValueEntry } from '../../abstract-level/state/merged-view.js'
import { EXTENDED } from '../../abstract-level/state/system-keys.js'
import { EXIT, parseArguments } from '../command.js'
import type { Terminal } from '../terminal.js'
import { choose, type LevelSource, withLevelSource } from './level-source.js'

export const HELP: string = `Usage: helios-raft export DIRECTORY|BACKUP [OPTION...] > FILE

Prints the keys and values of one Level database from a stopped node or a backup. Each line is a put for db.batch, as JSON.
It changes nothing. A backup is unpacked in TMPDIR.

  --state NAME      which LevelState, if there are several
  --database NAME   which database, if there are several
  --allow-stale     export a node's state even if its log has later commands for it, or is damaged`

const FLAGS = { state: 'string', database: 'string', 'allow-stale': 'boolean' } as const
/** Larger values are always in base64. Escaped as text, they could exceed the longest possible string. */
const MAX_TEXT_BYTES = 16 * 1024 * 1024

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, FLAGS, ['DIRECTORY|BACKUP'])
  const request = { state: flags.state, allowsStale: flags['allow-stale'] === true, terminal }
  await withLevelSource(operands['DIRECTORY|BACKUP'], request, async (source) => {
    const database = choose(await databasesIn(source.store), { flag: 'database', given: flags.database })
    await printDatabase(source, database, terminal)
  })
  return EXIT.ok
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
      for (let range = { ...withPrefix(table), gte: `${table}\x01` }; range.gte < range.lt; ) {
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
