// All LevelDB databases of a process share one compaction thread. These tests block it, so they need their own process.
import { execFileSync } from 'node:child_process'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createStateMachine, MemoryNetwork, type RaftError, RaftNode } from '../../../src/index.js'
import { BYTES } from '../../../src/stores/level/database.js'
import { journalsAmong } from '../../../src/stores/level/file-names.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { LevelDirectory } from '../../../src/stores/level/level-directory.js'
import { has } from '../../support/facilities.js'
import { SILENT } from '../../support/fake-runtime.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'

const MIB = 1024 * 1024

/** Makes another database flush its first table into a FIFO. Returns a function that releases the thread. */
async function blockCompactionThread() {
  const folder = tempDirectory('helios-other-')
  const other = new Level(folder, { writeBufferSize: MIB })
  await other.open()
  const table = join(folder, '000005.ldb')
  execFileSync('mkfifo', [table])
  await other.put('a', 'x'.repeat(2 * MIB))
  await other.put('b', 'starts the flush')
  let released: Promise<void> | undefined
  return () => (released ??= readFile(table).then(() => other.close()))
}

test.runIf(has('linux') && has('mkfifo'))(
  'the LevelDB log takes writes while a requested compaction waits for a full write buffer to be flushed',
  async () => {
    const directory = tempDirectory('helios-log-')
    const log = new LevelDirectory(directory)
    await log.open()
    const release = await blockCompactionThread()
    onTestFinished(() => release().then(() => log.close()))
    const key = Uint8Array.of(1)
    const overwrite = async (sizeBytes: number) => {
      const batch = log.batch()
      batch.put(key, new Uint8Array(sizeBytes), BYTES)
      await batch.write({ sync: true })
    }
    const journals = async () => journalsAmong(await readdir(join(directory, 'log')))
    await overwrite(5 * MIB)
    await overwrite(1)
    const before = await journals()
    expect(before).toHaveLength(2)

    const compacted = log.compactRange(key, key, BYTES)
    for (let sizeBytes = 1; sizeBytes <= 100; sizeBytes++) await overwrite(sizeBytes)
    expect(await journals()).toEqual(before)

    await release()
    await compacted
    expect(Math.min(...(await journals()))).toBeGreaterThan(Math.max(...before))
    expect(await log.get(key, BYTES)).toHaveLength(100)
  },
)

test.runIf(has('linux') && has('mkfifo'))(
  'if stop() gives up on a LevelDB log that waits for the compaction thread, a restart gets RAFT_LOCKED until the log has closed, and then has every write',
  async () => {
    const directory = tempDirectory('helios-log-')
    const logger = { ...SILENT, error: vi.fn() }
    const start = async () => {
      const node = new RaftNode({
        id: 'a',
        bootstrap: [{ id: 'a', address: 'a' }],
        transport: new MemoryNetwork().transport('a'),
        stateMachine: createStateMachine({ initialState: { count: 0 }, apply: (state, _: string) => ++state.count }),
        logger,
        ...levelStorage({ directory }),
      })
      onTestFinished(() => node.stop())
      await node.start()
      return node
    }
    const first = await start()
    const release = await blockCompactionThread()
    onTestFinished(release)
    let count = 0
    // A second journal means that a full write buffer waits for its flush.
    while (journalsAmong(await readdir(join(directory, 'log'))).length < 2) {
      count = (await first.propose('x'.repeat(MIB / 2))).result
    }

    await first.stop()
    expect(logger.error).toHaveBeenCalledWith(expect.anything(), 'Disk hangs, stores stay open until it answers')
    await expect(start()).rejects.toMatchObject({ code: 'RAFT_LOCKED' })

    await release()
    const unlessLocked = (error: RaftError) => (error.code === 'RAFT_LOCKED' ? undefined : Promise.reject(error))
    const second = await poll(() => start().catch(unlessLocked), {
      description: 'the log to close',
      retryOnError: false,
    })
    expect((await second.propose('next')).result).toBe(count + 1)
  },
)
