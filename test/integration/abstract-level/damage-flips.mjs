// Each trial flips one bit of a LevelDB table, opens the LevelState with `verifiedBytes: 0`, and reads all data with
// gets and iterators. Prints each trial's outcome as one word. If LevelDB crashes the process, the caller starts a new
// one for the next trial.
//   node damage-flips.mjs DIRECTORY FIRST_TRIAL END_TRIAL
import { createHash } from 'node:crypto'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { tickCommand } from '../../../dist/abstract-level/write-command.js'
import { openBare } from './bare-state.mjs'

const [directory, first, end] = process.argv.slice(2)
const original = join(directory, 'original')
const copy = join(directory, 'copy')
const hash = (text) => createHash('sha256').update(text).digest()
const keys = Array.from({ length: 600 }, (_, at) => hash(`key ${at}`).toString('hex', 0, 8)).sort()
// Each round of writes becomes a LevelDB table. Later rounds overwrite and delete keys, so that losing a record exposes
// an older one.
const rounds = [1, 2, 3].map((round) =>
  keys.flatMap((key, at) => {
    if (at % round !== 0) return []
    return round === 3 ? { type: 'del', key } : { type: 'put', key, value: `round ${round} of ${key}` }
  }),
)
const model = new Map(rounds.flat().map(({ key, value }) => [key, value]))
const entries = [...model].filter(([, value]) => value !== undefined)

if (!existsSync(original)) {
  mkdirSync(original)
  for (const operations of [...rounds, []]) {
    const { state, db, apply, commit } = await openBare(original)
    // The first round uses the `LevelState`'s format 1, so that both layouts of records are damaged and exposed.
    if (operations === rounds[1]) await apply(tickCommand())
    await db.batch(operations)
    await commit()
    await state.disk.close()
  }
}

const isDetection = (error) =>
  ['LEVEL_CORRUPTION', 'RAFT_CORRUPTION'].includes(error.code) || error.cause?.code === 'LEVEL_CORRUPTION'

async function outcomeOf() {
  const { state, db, reports } = await openBare(copy, { verifiedBytes: 0 })
  const reads = [
    ...keys.map((key) => [() => db.getSync(key), model.get(key)]),
    [() => db.getMany(keys), [...model.values()]],
    [() => db.iterator().all(), entries],
    [() => db.iterator({ reverse: true }).all(), entries.toReversed()],
    [() => db.keys().all(), entries.map(([key]) => key)],
  ]
  try {
    for (const [read, expected] of reads) {
      try {
        if (!isDeepStrictEqual(await read(), expected)) return 'wrong'
      } catch (error) {
        if (!isDetection(error) || reports.length === 0) return `unreported:${error.code}`
      }
    }
    return reports.length === 0 ? 'harmless' : 'detected'
  } finally {
    await state.disk.close()
  }
}

for (let trial = Number(first); trial < Number(end); trial++) {
  rmSync(copy, { recursive: true, force: true })
  cpSync(original, copy, { recursive: true })
  const random = hash(`trial ${trial}`)
  const tables = readdirSync(join(copy, 'db-0')).filter((name) => name.endsWith('.ldb'))
  const path = join(copy, 'db-0', tables.sort()[random[0] % tables.length])
  const bytes = readFileSync(path)
  bytes[random.readUInt32BE(2) % bytes.length] ^= 1 << (random[1] % 8)
  writeFileSync(path, bytes)
  writeSync(1, `${await outcomeOf().catch((error) => (isDetection(error) ? 'refused' : `failed:${error.code}`))}\n`)
}
