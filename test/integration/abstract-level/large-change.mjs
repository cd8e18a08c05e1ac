// `write FOLDER SHAPE` stores two large changes. `read FOLDER SHAPE` resumes feeds before them, and `follow FOLDER SHAPE`
// follows one that is uploaded meanwhile. Both print what a feed of all keys and a feed of one key have delivered.
// A fourth argument gives the number of feeds of all keys.
import { encodeBatch, tickCommand, writeCommand } from '../../../dist/abstract-level/write-command.js'
import { openBare } from './bare-state.mjs'

const list = (length, create) => Array.from({ length }, (_, at) => create(at))
/** The number of records, and the value of each. Each change is just within the limit of a heap of 240 MiB. */
const SHAPES = {
  records: [160_000, () => ({ n: 1 })],
  documents: [300, () => list(1_000, (id) => ({ id, tags: [] }))],
  'empty-objects': [1, () => list(2_200_000, () => ({}))],
  'unique-keys': [1, () => list(440_000, (id) => ({ [`k${id}`]: {} }))],
  'wide-texts': [150, () => `—${'x'.repeat(44_000)}`],
}
const [mode, folder, shape, feedCount] = process.argv.slice(2)
const [count, create] = SHAPES[shape]
const { state, db, apply, commit } = await openBare(folder, { verifiedBytes: 0 })

/** Applies the entries of another member's large write, without holding that write in memory. */
async function upload() {
  const value = Buffer.from(JSON.stringify(create()))
  let id = 0
  let offset = 0
  const send = (type, writes) => apply(writeCommand([encodeBatch({ conditions: [], writes })], { type, id, offset }))
  for (const size = Math.min(count, 1_000); offset * size < count; offset += 1) {
    id = await send(
      'stage',
      list(size, (at) => [`db\0p/${offset * size + at}`, value]),
    )
    await commit()
  }
  await send('commit', [])
  await db.put('marker', '1')
  await commit()
}

async function countsOf(options, changeCount) {
  const feed = db.changes({ ...options, valueEncoding: 'json' })
  const counts = []
  try {
    for await (const change of feed) {
      if (counts.push(change.operations.length) === changeCount) break
    }
    return counts
  } catch ({ code, message }) {
    return [...counts, { code, message }]
  }
}

await apply(tickCommand())
await apply(writeCommand([], { type: 'retain', database: 'db\0', sizeBytes: 2 ** 28, replaces: true }))
if (mode === 'write') {
  const snapshot = db.snapshot()
  const cursor = await snapshot.cursor()
  await snapshot.close()
  await db.put('cursor', cursor)
  await upload()
  await upload()
} else {
  const [after, changeCount] = mode === 'read' ? [await db.get('cursor'), 2] : [undefined, 1]
  const wideFeeds = list(Number(feedCount ?? 1), () => countsOf({ after, gte: 'p' }, changeCount))
  const feeds = [Promise.all(wideFeeds), countsOf({ after, key: 'marker' }, changeCount)]
  if (mode === 'follow') await upload()
  const [all, one] = await Promise.all(feeds)
  console.log(JSON.stringify({ all, one, feedGaps: state.stats().feedGaps }))
}
await db.close()
await state.disk.close()
