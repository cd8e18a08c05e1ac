// Tests on real directories: startup with damaged old entries, marker files, and tools that must not modify the
// directory.
import { createHash, randomBytes } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, unlinkSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bytesCodec, type Logger, MemoryNetwork, RaftNode, type RaftStorage, recoverCluster } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { describe, expect, onTestFinished, test } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

type Make = (directory: string) => RaftStorage

const wal: Make = (directory) => walStorage({ directory, segmentBytes: 32 * 1024 })
const level: Make = (directory) => levelStorage({ directory })
const member = { id: 'a', address: 'a' }
const COMMANDS = Array.from({ length: 40 }, () => randomBytes(2_000))
const SNAPSHOT_AFTER = 25

/** Starts a single voter whose state is the number of commands applied. */
async function start(storage: RaftStorage) {
  const state = { count: 0, warnings: [] as string[] }
  const logger: Logger = { debug() {}, info() {}, warn: (_, text) => void state.warnings.push(text), error() {} }
  const stateMachine = {
    apply: () => ++state.count,
    snapshot: () => chunksOf(state.count),
    async restore(chunks: AsyncIterable<Uint8Array>) {
      for await (const [count] of chunks) state.count = count!
    },
  }
  const transport = new MemoryNetwork().transport('a')
  const node = new RaftNode({
    id: 'a',
    bootstrap: [member],
    codec: bytesCodec,
    stateMachine,
    transport,
    logger,
    ...storage,
  })
  onTestFinished(() => node.stop())
  await node.start()
  await node.ready()
  return { node, state }
}

async function* chunksOf(count: number): AsyncGenerator<Uint8Array> {
  yield Uint8Array.of(count)
}

async function written(make: Make): Promise<string> {
  const directory = tempDirectory('helios-evidence-')
  const { node } = await start(make(directory))
  for (const command of COMMANDS) if ((await node.propose(command)).result === SNAPSHOT_AFTER) await node.takeSnapshot()
  await node.stop()
  // Start the node once more, which makes LevelDB turn its journal into a table.
  await (await start(make(directory))).node.stop()
  return directory
}

function filesIn(directory: string): string[] {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name))
  return paths.filter((path) => statSync(path).isFile()).toSorted()
}

const digestsIn = (directory: string) =>
  filesIn(directory).map((path) => `${path} ${createHash('sha256').update(readFileSync(path)).digest('hex')}`)

/** Returns the path of the log file that contains the command with this number. */
const fileOf = (directory: string, number: number) =>
  filesIn(directory).find((path) => readFileSync(path).includes(COMMANDS[number - 1]!.subarray(900, 920)))!

function flipCommand(directory: string, number: number): void {
  const path = fileOf(directory, number)
  const bytes = readFileSync(path)
  bytes[bytes.indexOf(COMMANDS[number - 1]!.subarray(900, 920))]! ^= 1
  writeFileSync(path, bytes)
}

const COVERED: readonly (readonly [string, Make, (directory: string) => void])[] = [
  ['a missing WAL segment', wal, (directory) => unlinkSync(fileOf(directory, 5))],
  ['a WAL segment cut to nothing', wal, (directory) => truncateSync(fileOf(directory, 5), 0)],
  ['a flipped bit in a LevelDB table', level, (directory) => flipCommand(directory, 10)],
]

describe('damage at startup', { tags: 'slow' }, () => {
  // Parity: C load.* non-contiguous
  test.each(COVERED)(
    'a node that finds %s starts and logs the repair, if its snapshot covers the damaged entries',
    async (_, make, damage) => {
      const directory = await written(make)
      damage(directory)
      const before = digestsIn(directory)
      await recoverCluster({ ...make(directory), member, dryRun: true })
      expect(digestsIn(directory)).toEqual(before)

      const { node, state } = await start(make(directory))
      expect(state.count).toBe(COMMANDS.length)
      expect(state.warnings).toContainEqual(expect.stringMatching(/^Damaged log entries discarded/))
      await node.stop()
      expect((await start(make(directory))).state.warnings.join()).not.toContain('Damaged')
    },
  )

  test.each(COVERED)(
    'a node refuses to start, and changes nothing, if it finds %s and its snapshot is damaged too',
    async (_, make, damage) => {
      const directory = await written(make)
      damage(directory)
      const snapshot = filesIn(join(directory, 'snapshots'))[0]!
      writeFileSync(snapshot, Buffer.concat([readFileSync(snapshot).subarray(0, -1), Buffer.of(0)]))
      // Ignore LevelDB's diagnostic file LOG, which is rotated whenever the database's lock is tested.
      const dataIn = () => digestsIn(directory).filter((line) => !/LOG(\.old)? /.test(line))
      const before = dataIn()
      await expect(start(make(directory))).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
      expect(dataIn()).toEqual(before)
    },
  )

  test('a node replays the entries after its snapshot even if their WAL segment is damaged at an entry that the snapshot covers', async () => {
    const directory = await written(wal)
    expect(fileOf(directory, SNAPSHOT_AFTER - 2)).toBe(fileOf(directory, SNAPSHOT_AFTER + 1))
    flipCommand(directory, SNAPSHOT_AFTER - 2)
    expect((await start(wal(directory))).state.count).toBe(COMMANDS.length)
  })

  test.each([
    ['WAL', wal],
    ['LevelDB', level],
  ])('recoverCluster refuses a %s log with a damaged entry after the snapshot', async (_, make) => {
    const directory = await written(make)
    flipCommand(directory, SNAPSHOT_AFTER + 2)
    await expect(recoverCluster({ ...make(directory), member })).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })
})

test('a LevelDB log stays writable after compacting entries in a block that LevelDB itself cannot read', async () => {
  const directory = tempDirectory('helios-evidence-')
  const { logStore } = level(directory)
  const entry = (index: number) =>
    ({ index, term: 1, type: 'command', timestamp: 1, data: Buffer.alloc(3_000, `abc${index}`) }) as const
  await logStore.open()
  await logStore.write({ entries: Array.from({ length: 100 }, (_, at) => entry(at + 1)) })
  await logStore.close()
  await logStore.open()
  onTestFinished(() => logStore.close())
  const table = filesIn(directory).find((path) => path.endsWith('.ldb'))!
  const bytes = readFileSync(table)
  const offset = Math.floor(bytes.length * 0.3)
  writeFileSync(table, bytes.fill(0, offset, offset + 600), { flag: 'r+' })
  await expect(logStore.read(1, 100, 1e9)).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  await logStore.compact(80)
  await logStore.write({ entries: [entry(101)] })
  expect(await logStore.read(81, 101, 1e9)).toHaveLength(21)
})

describe.each([
  ['walStorage', wal, 'wal'],
  ['levelStorage', level, 'log'],
])('%s', (name, make, folder) => {
  test.each([true, false])(
    `recoverCluster (dryRun: %s) reports a mistyped directory of ${name} in its error and creates nothing`,
    async (dryRun) => {
      const directory = join(tempDirectory('helios-evidence-'), 'mistyped')
      await expect(recoverCluster({ ...make(directory), member, dryRun })).rejects.toMatchObject({
        code: 'RAFT_IDENTITY',
        message: expect.stringContaining(`no log at '${directory}'`),
      })
      expect(existsSync(directory)).toBe(false)
    },
  )

  test(`a dry run of recoverCluster leaves every file of ${name} as it is`, { tags: 'slow' }, async () => {
    const directory = await written(make)
    writeFileSync(join(directory, 'snapshots', 'local-0.tmp'), 'left by a crash')
    const before = digestsIn(directory)
    const found = await recoverCluster({ ...make(directory), member, dryRun: true })
    expect(digestsIn(directory)).toEqual(before)
    expect(await recoverCluster({ ...make(directory), member })).toEqual(found)
  })

  test(`a history conflict recorded in ${name} prevents the node from starting until the file that the error names is deleted`, {
    tags: 'slow',
  }, async () => {
    const directory = await written(make)
    const { logStore } = make(directory)
    await logStore.open()
    await logStore.markers!.write('history-conflict', 'entry 3 is committed and never dropped')
    await logStore.close()
    const path = join(directory, folder, 'history-conflict')
    await expect(start(make(directory))).rejects.toThrow(`the conflict is recorded in the file '${path}'`)
    unlinkSync(path)
    expect((await start(make(directory))).state.count).toBe(COMMANDS.length)
  })
})
