// Reads and writes while LevelDB is reopened after running out of file descriptors. Only that failure guarantees that
// no part of the write reached the disk (H78). integration/stores/descriptors.long.test.ts tests this with the real LevelDB.
import { beforeEach, expect, test, vi } from 'vitest'
import { BYTES, type LevelIterator } from '../../../src/stores/level/database.js'
import { ReopeningLevel, type OpenedLevel } from '../../../src/stores/level/reopening-level.js'
import { tempDirectory } from '../../support/temp-directory.js'

const KEY = Uint8Array.of(1)
const ioError = (reason: string) =>
  Object.assign(new Error(`IO error: /node/log/000009.log: ${reason}`), { code: 'LEVEL_IO_ERROR' })

let folder = ''
let events: string[] = []
let openings = 0
let level: ReopeningLevel

/** Opens a fake LevelDB in which every key's value is the number of this opening. */
async function openLevel(): Promise<OpenedLevel> {
  const number = ++openings
  events.push(`open ${number}`)
  const iterator = (): LevelIterator => ({
    nextv: async () => [[KEY, Uint8Array.of(number)]],
    close: async () => void events.push(`iterator of ${number} ends`),
  })
  const close = async () => void events.push(`close ${number}`)
  const fake = {
    level: { iterator, close, get: async () => Uint8Array.of(number) },
    journal: { checkJournal: async () => {}, close: async () => {} },
  }
  return fake as unknown as OpenedLevel
}

beforeEach(async () => {
  folder = tempDirectory('helios-living-')
  events = []
  openings = 0
  level = await ReopeningLevel.open(folder, openLevel)
})

/** Returns a write that fails `times` times, then succeeds. */
function writeFailing(times: number, reason: string): () => Promise<void> {
  let left = times
  return async () => {
    events.push('write')
    if (left-- > 0) throw ioError(reason)
  }
}

test.each(['Too many open files', 'No file descriptors available', 'Too many open files in system'])(
  'a LevelDB write that fails with "%s" is retried after the database is reopened',
  async (reason) => {
    await level.write(writeFailing(2, reason))
    expect(events).toEqual(['open 1', 'write', 'close 1', 'open 2', 'write', 'close 2', 'open 3', 'write'])
    await level.write(writeFailing(0, reason))
    expect(events.slice(8)).toEqual(['write'])
  },
)

test.each(['No space left on device', 'Input/output error'])(
  'a LevelDB write that fails with "%s" is never retried (H78)',
  async (reason) => {
    await expect(level.write(writeFailing(1, reason))).rejects.toThrow(reason)
    expect(events).toEqual(['open 1', 'write'])
  },
)

test('reopening LevelDB waits for open iterators, and reads that start meanwhile use the new instance', async () => {
  const running = level.iterator(BYTES)
  const written = level.write(writeFailing(1, 'Too many open files'))
  const isShut = async () => {
    const turn = new Promise((resolve) => setImmediate(resolve, 'no answer'))
    return (await Promise.race([level.get(KEY, BYTES), turn])) === 'no answer'
  }
  await vi.waitFor(async () => expect(await isShut()).toBe(true), 30_000)
  const later = level.iterator(BYTES)
  const page = later.nextv(1)
  expect(await running.nextv(1)).toEqual([[KEY, Uint8Array.of(1)]])
  await running.close()
  await written
  expect(await page).toEqual([[KEY, Uint8Array.of(2)]])
  await later.close()
  const expected = ['open 1', 'write', 'iterator of 1 ends', 'close 1', 'open 2', 'write', 'iterator of 2 ends']
  expect(events).toEqual(expected)
})
