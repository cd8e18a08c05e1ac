// `helios-raft restore`, `recover` and `export`, on what real nodes with a Level database have stored.
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  createWriteStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { LevelState, ReplicatedLevel } from '../../../src/abstract-level/index.js'
import { decodeConfiguration, encodeConfiguration } from '../../../src/core/configuration-codec.js'
import { combine, type LogStore, createStateMachine, MemoryNetwork, RaftNode } from '../../../src/index.js'
import { FileSnapshotStore } from '../../../src/stores/files/file-snapshot-store.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { flipBit, hashesOf, helios } from './helios.js'

type Store = 'wal' | 'level'

const PROGRAM = fileURLToPath(new URL('../../../dist/cli/cli-main.js', import.meta.url))
const BINARY = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const
const ENTRIES: readonly [Buffer, Buffer][] = [
  [Buffer.of(0, 0xff), Buffer.of(0xc1)],
  [Buffer.from('!sub!key'), Buffer.alloc(0)],
  [Buffer.from('text'), Buffer.from('\ufeffQuixotic\n\u009bé')],
]

let root = ''
let data = ''
let backup = ''
let scratch = ''
beforeEach(() => {
  root = tempDirectory()
  data = join(root, 'data')
  backup = join(root, 'backup')
  scratch = tempDirectory()
  vi.stubEnv('TMPDIR', scratch)
})
afterEach(() => {
  vi.unstubAllEnvs()
  expect(readdirSync(scratch)).toEqual([])
})

/** Starts the node 'a' with the LevelState `shop/data`, and a part in memory. */
async function start(directory: string, { store = 'wal' as Store, isNew = false, other = 'memory' } = {}) {
  const state = new LevelState()
  const memory = createStateMachine({ initialState: {}, apply: () => null })
  const stateMachine = combine({ shop: combine({ data: state }), [other]: memory })
  const storage = store === 'wal' ? walStorage({ directory, segmentBytes: 65_536 }) : levelStorage({ directory })
  const node = new RaftNode({
    id: 'a',
    stateMachine,
    transport: new MemoryNetwork().transport('a'),
    ...storage,
    ...(isNew && { bootstrap: [{ id: 'a', address: 'a', metadata: { rack: '7' } }] }),
  })
  onTestFinished(() => node.stop())
  await node.start()
  await node.ready()
  const propose = async (command: unknown) =>
    (await node.propose({ part: 'shop', command: { part: 'data', command } } as never)).result
  const open = (name: string) => new ReplicatedLevel<Buffer, Buffer>({ node, machine: state, propose }, name, BINARY)
  return { node, db: open('main'), open }
}

/** Leaves a stopped node in `data` whose state is only on disk, and a backup of it. */
async function fill(options: { store?: Store; other?: string } = {}): Promise<void> {
  const { node, db } = await start(data, { ...options, isNew: true })
  await db.batch(ENTRIES.map(([key, value]) => ({ type: 'put', key, value })))
  await pipeline(node.backup(), createWriteStream(backup))
  await node.takeSnapshot()
  await node.stop()
}

const putsIn = (stdout: string) =>
  stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))

describe.each(['wal', 'level'] as const)('a node with the %s store', (store) => {
  it('restore creates nothing without --yes, then a cluster with the backed-up state, and never overwrites it', async () => {
    await fill({ store })
    const target = join(root, 'restored')
    const args = [backup, target, '--store', store]
    const stdout = expect.stringMatching(
      /a=a as its only voter.\nLOST: every write after entry \d+[^]*Nothing was changed/,
    )
    expect(await helios('restore', ...args)).toMatchObject({ code: 0, stdout })
    expect(existsSync(target)).toBe(false)
    expect(JSON.parse((await helios('restore', ...args, '--yes', '--json')).stdout)).toMatchObject({ isDone: true })
    expect(putsIn((await helios('export', target)).stdout)).toHaveLength(ENTRIES.length)
    const { node, db } = await start(target, { store })
    expect(await db.iterator().all()).toEqual(ENTRIES)
    await node.stop()
    const before = hashesOf(target)
    const stderr = expect.stringContaining('never restored over data')
    expect(await helios('restore', ...args, '--yes')).toMatchObject({ code: 1, stdout: '', stderr })
    expect(hashesOf(target)).toEqual(before)
  })

  it('recover changes nothing without --yes, and then makes a survivor that lost its majority the only voter', async () => {
    await fill({ store })
    const { logStore } = store === 'wal' ? walStorage({ directory: data }) : levelStorage({ directory: data })
    await addLostVoters(logStore)
    await logStore.close()
    writeFileSync(join(data, store === 'wal' ? 'wal' : 'log', 'known-commit'), '{"index":99,"term":1,"toldBy":"b"}')
    const before = hashesOf(data)
    const { stdout } = await helios('recover', data)
    expect(stdout).toMatch(/members: a=a, b=b, c=c\n[^]*LOST: for certain, committed entries up to 99[^]*Nothing was/)
    for (const name of ['inspect', 'verify', 'export'] as const) {
      expect(await helios(name, data)).toMatchObject({ code: 0 })
    }
    expect(hashesOf(data)).toEqual(before)
    expect(await helios('recover', data, '--yes')).toMatchObject({ code: 0 })
    const { node, db } = await start(data, { store })
    expect(node.status().configuration.members).toMatchObject([{ id: 'a', metadata: { rack: '7' } }])
    expect(await db.iterator().all()).toEqual(ENTRIES)
  })
})

/** Appends a configuration with two more voters. */
async function addLostVoters(logStore: LogStore): Promise<void> {
  const { lastIndex, hardState, configurations } = await logStore.open()
  const current = decodeConfiguration(configurations.at(-1)!.data)!
  const lost = ['b', 'c'].map((id) => ({ id, address: id, suffrage: 'voter' }) as const)
  const data = encodeConfiguration({ ...current, members: [...current.members, ...lost] })
  const [last] = await logStore.read(lastIndex, lastIndex, 1)
  await logStore.write({
    entries: [{ ...last!, index: lastIndex + 1, term: hardState.currentTerm, type: 'configuration', data }],
  })
}

it('restore puts a backup of openCluster into the folder node-ID, unless --exact is given, and never guesses', async () => {
  await fill({ other: 'cluster' })
  const targetOf = async (...args: string[]) =>
    JSON.parse((await helios('restore', backup, '--json', ...args)).stdout).directory
  const parent = join(root, 'new')
  const folder = join(root, 'new', 'node-a')
  expect([await targetOf(parent), await targetOf(folder, '--exact'), await targetOf(parent, '--exact')]).toEqual([
    folder,
    folder,
    parent,
  ])
  const stderr = expect.stringContaining(`give '${join(folder, 'node-a')}' and --exact`)
  expect(await helios('restore', backup, folder, '--yes')).toEqual({ code: 2, stdout: '', stderr })
  cpSync(join(data, 'states'), join(folder, 'states'), { recursive: true })
  expect((await helios('restore', backup, parent, '--yes')).stderr).toContain("holds the state 'shop/data'")
  expect(await helios('restore', backup, parent, '--id=z')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--address'),
  })
})

it.each([
  ['a flipped bit', () => flipBit(root, 'Quixotic')],
  ['a lost end', () => truncateSync(backup, 300)],
])('verify, restore and export refuse a backup with %s', async (_, damage) => {
  await fill()
  expect((await helios('verify', backup)).stdout).toMatch(/^LevelStates: shop\/data\nThe backup is intact/m)
  damage()
  expect(await helios('verify', backup)).toMatchObject({ code: 3, stdout: expect.stringMatching(/^DAMAGED: /) })
  expect(await helios('export', backup)).toMatchObject({ code: 3, stdout: '' })
  expect(await helios('restore', backup, join(root, 'new'), '--yes')).toMatchObject({ code: 3, stdout: '' })
  expect(existsSync(join(root, 'new'))).toBe(false)
})

it.each([
  ['a flipped bit in a table', 3, /states.shop.data.db-0.\d+\.ldb/, () => flipBit(join(data, 'states'), 'Quixotic')],
  ['no folder', 3, /has lost its folder/, () => rmSync(join(data, 'states'), { recursive: true })],
  ['an unknown format', 1, /'own'.*call recoverCluster/, () => mkdirSync(join(data, 'states', 'own'))],
])('recover refuses a survivor whose state on disk has %s', async (_, code, message, damage) => {
  await fill()
  // A restart turns LevelDB's journal into a table.
  await (await start(data)).node.stop()
  damage()
  const before = hashesOf(data)
  expect(await helios('recover', data, '--yes')).toEqual({ code, stdout: '', stderr: expect.stringMatching(message) })
  expect(await helios('verify', data)).toMatchObject({ code: code === 3 ? 3 : 0 })
  expect(hashesOf(data)).toEqual(before)
})

it('after an interrupted restore, verify fails and a node refuses to start, until the restore is repeated', async () => {
  await fill()
  const target = join(root, 'new')
  vi.spyOn(FileSnapshotStore.prototype, 'create').mockRejectedValueOnce(new Error('the disk is full'))
  expect(await helios('restore', backup, target, '--yes')).toMatchObject({ code: 1 })
  expect(await helios('verify', target)).toMatchObject({ code: 3, stdout: expect.stringContaining('was interrupted') })
  await expect(start(target, { isNew: true })).rejects.toThrow('was interrupted')
  expect(await helios('restore', backup, target, '--yes')).toMatchObject({ code: 0 })
  expect(await (await start(target)).db.iterator().all()).toEqual(ENTRIES)
})

it('verify checks a LevelState beside a dot file, and says that it cannot check an empty folder', async () => {
  await fill()
  const state = join(data, 'states', 'shop', 'data')
  writeFileSync(join(state, '._db-0'), '')
  expect(await helios('recover', data)).toMatchObject({ code: 0 })
  rmSync(join(state, 'db-0', 'CURRENT'))
  expect(await helios('verify', data)).toMatchObject({ code: 3 })
  rmSync(join(state, 'db-0'), { recursive: true })
  expect((await helios('verify', data)).stdout).toMatch(/an empty folder, so its data is lost[^]*NOT CHECKED/)
})

it.each(['inspect', 'verify', 'recover', 'export'] as const)(
  '%s blames an unusable TMPDIR, not the node',
  async (name) => {
    await fill()
    vi.stubEnv('TMPDIR', join(scratch, 'missing'))
    const stderr = expect.stringMatching(/^helios-raft \w+: a state can't be copied to .*missing' \(TMPDIR\)/)
    expect(await helios(name, data)).toEqual({ code: 1, stdout: '', stderr })
  },
)

it('restore and recover warn to use one machine only, with and without --yes or --json', async () => {
  await fill()
  const stdout = expect.stringContaining('on one machine only')
  for (const flags of [[], ['--json'], ['--yes'], ['--yes', '--json']]) {
    const target = join(root, `restored${flags.join('')}`)
    expect(await helios('restore', backup, target, ...flags)).toMatchObject({ code: 0, stdout })
    expect(await helios('recover', data, ...flags)).toMatchObject({ code: 0, stdout })
  }
})

it("verify and restore name a compressed backup or a node's snapshot file as such, and not as damaged", async () => {
  await fill()
  const snapshot = join(data, 'snapshots', readdirSync(join(data, 'snapshots'))[0]!)
  writeFileSync(`${backup}.gz`, gzipSync(readFileSync(backup)))
  for (const [file, text] of [
    [`${backup}.gz`, 'is compressed'],
    [snapshot, "is a node's snapshot"],
  ] as const) {
    const refusal = { code: 2, stdout: '', stderr: expect.stringContaining(text) }
    expect(await helios('verify', file)).toEqual(refusal)
    expect(await helios('restore', file, join(root, 'restored'))).toEqual(refusal)
  }
  flipBit(root, 'HRBK')
  expect(await helios('verify', backup)).toMatchObject({ code: 3, stdout: expect.stringContaining('DAMAGED') })
})

it.each(['wal', 'level'] as const)(
  'export --allow-stale rescues a state whose %s log folder is gone',
  async (store) => {
    await fill({ store })
    rmSync(join(data, store === 'wal' ? 'wal' : 'log'), { recursive: true })
    const before = hashesOf(data)
    const stderr = expect.stringContaining('may lack acknowledged writes: the log is missing')
    expect(await helios('export', data)).toEqual({ code: 1, stdout: '', stderr })
    const { stdout } = await helios('export', backup)
    expect(await helios('export', data, '--allow-stale')).toEqual({ code: 0, stdout, stderr })
    expect(hashesOf(data)).toEqual(before)
  },
)

/** Runs a command in a mount namespace of its own, in which `data` is read-only. */
function onReadOnlyVolume(...command: readonly string[]) {
  const script = 'mount --bind -o ro "$0" "$0" && exec "$@"'
  return spawnSync('unshare', ['--map-root-user', '--mount', 'sh', '-c', script, data, ...command], {
    encoding: 'utf8',
  })
}

it.runIf(has('userNamespace')).each(['wal', 'level'] as const)(
  'inspect advises copying a %s log on a read-only volume',
  async (store) => {
    await fill({ store })
    const { status, stderr } = onReadOnlyVolume(process.execPath, PROGRAM, 'inspect', data)
    expect([status, stderr]).toEqual([1, expect.stringMatching(/EROFS.*copy a read-only volume first\n$/)])
  },
)

it('export --allow-stale rescues the state of a node whose log cannot be opened', async () => {
  await fill()
  rmSync(join(data, 'wal', '0000000001.wal'))
  const before = hashesOf(data)
  const stderr = expect.stringContaining('may lack acknowledged writes: the log is damaged')
  expect(await helios('export', data)).toEqual({ code: 1, stdout: '', stderr })
  const { stdout } = await helios('export', backup)
  expect(await helios('export', data, '--allow-stale')).toEqual({ code: 0, stdout, stderr })
  expect(hashesOf(data)).toEqual(before)
})

it.runIf(has('unixShell'))('export fails if only a part of its last write fits into the output file', async () => {
  const { node, db } = await start(data, { isNew: true })
  await db.put(Buffer.from('key'), Buffer.alloc(100_000, 1))
  await node.stop()
  // Escaped, the value takes six times the space, so only the output exceeds the limit.
  const script = `trap '' XFSZ; ulimit -f 500; exec "$0" "$1" export "$2" > "$3"`
  const args = ['-c', script, process.execPath, PROGRAM, data, join(root, 'out')]
  const { status, stderr } = spawnSync('bash', args, { encoding: 'utf8' })
  expect([status, stderr]).toEqual([1, expect.stringMatching(/^helios-raft export: EFBIG/m)])
})

describe('a log and a state from different moments', () => {
  /** Writes one more key, and then puts the earlier copy of these folders back. */
  async function rollBack(...folders: string[]): Promise<void> {
    await fill()
    cpSync(data, join(root, 'old'), { recursive: true })
    const { node, db } = await start(data)
    await db.put(Buffer.from('later'), Buffer.from('value'))
    await node.stop()
    for (const folder of folders) {
      rmSync(join(data, folder), { recursive: true })
      cpSync(join(root, 'old', folder), join(data, folder), { recursive: true })
    }
  }

  it('recover refuses a survivor whose state is ahead of its log', async () => {
    await rollBack('wal', 'snapshots')
    const stderr = expect.stringMatching(/holds entry \d+ .*but the log ends/)
    expect(await helios('recover', data, '--yes')).toMatchObject({ code: 3, stderr })
  })

  it('export refuses a state that lacks commands from its log, unless --allow-stale is given', async () => {
    await rollBack('states')
    const stderr = expect.stringContaining('may lack acknowledged writes')
    expect(await helios('export', data)).toEqual({ code: 1, stdout: '', stderr })
    expect(await helios('export', data, '--allow-stale')).toMatchObject({ code: 0, stderr })
    expect((await helios('dump', data, '--values')).stdout).toContain(
      '{"database":"main","put":"later","value":"value"}',
    )
  })
})

it('the export of a node or its backup can be imported with batch, with binary, large and expiring values', async () => {
  const { node, db, open } = await start(data, { isNew: true })
  const large: [Buffer, Buffer] = [Buffer.from('very large'), Buffer.alloc(1_100_000, 0xfe)]
  await db.batch(ENTRIES.map(([key, value]) => ({ type: 'put', key, value })))
  await db.put(...large)
  await open('expiring').put(Buffer.from('key'), Buffer.from('value'), { ttlMs: 3_600_000 })
  await pipeline(node.backup(), createWriteStream(backup))
  await node.stop()
  const importer = await start(join(root, 'other'), { isNew: true })
  for (const source of [data, backup]) {
    const stderr = expect.stringContaining('Give --database with one of: expiring, main\n')
    expect(await helios('export', source)).toEqual({ code: 2, stdout: '', stderr })
    const imported = importer.open(source)
    await imported.batch(putsIn((await helios('export', source, '--database=main')).stdout))
    const base64 = (entries: readonly Buffer[][]) => entries.flat().map((bytes) => bytes.toString('base64'))
    expect(base64(await imported.iterator().all())).toEqual(base64([...ENTRIES, large]))
    const ttlMs = expect.toSatisfy((ms) => ms > 0 && ms <= 3_600_001)
    expect(putsIn((await helios('export', source, '--database=expiring')).stdout)).toMatchObject([
      { key: 'key', ttlMs },
    ])
  }
})
