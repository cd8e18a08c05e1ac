// `helios-raft inspect`, `verify` and `dump` on both stores: their output, and how they locate corruption.
import { chownSync, mkdirSync, readdirSync, unlinkSync, writeFileSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { runCommand } from '../../../src/cli/run-command.js'
import { msgpackCodec } from '../../../src/codec/msgpack.js'
import { encodeConfiguration } from '../../../src/core/configuration-codec.js'
import type { LogEntry } from '../../../src/core/types.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { WalLogStore } from '../../../src/stores/wal/wal-log-store.js'
import { has } from '../../support/facilities.js'
import { LOCK_OWNER } from '../../support/directory-locks.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { Collector, flipBit, hashesOf, helios } from './helios.js'

type Store = 'wal' | 'level'

const configuration = {
  members: [
    { id: 'a', address: 'h:1', suffrage: 'voter' },
    { id: 'b', address: 'h:2', suffrage: 'learner' },
  ],
  votersOutgoing: [],
} as const
const identity = { clusterId: 'c', nonce: 'n', storeId: 's', bootCount: 2, leasePromiseMs: 0, nodeId: 'a' }
const AT = Date.UTC(2026, 0, 15, 10)
const READERS = ['inspect', 'verify', 'dump', 'recover'] as const

let data = ''
let folder = ''
beforeEach(() => {
  data = tempDirectory()
  folder = join(data, 'node-a')
})

const storageOf = (store: Store) =>
  store === 'wal' ? walStorage({ directory: folder, segmentBytes: 16_384 }) : levelStorage({ directory: folder })
const entry = (index: number, type: LogEntry['type'], bytes: Uint8Array): LogEntry => ({
  index,
  term: 3,
  type,
  timestamp: AT + index,
  data: bytes,
})
const secrets = (last: number, padding = '') =>
  Array.from({ length: last - 1 }, (_, at) => msgpackCodec.encode({ set: `secret ${at + 2}${padding}` }))

/** Writes a configuration, then the commands, and a snapshot if it has an index. */
async function write(store: Store, commands: readonly Uint8Array[] = secrets(6), snapshotIndex = 0): Promise<void> {
  const { logStore, snapshotStore } = storageOf(store)
  await logStore.open()
  const first = entry(1, 'configuration', encodeConfiguration(configuration))
  await logStore.write({ hardState: { currentTerm: 4, votedFor: 'b' }, identity, entries: [first] })
  for (const [at, bytes] of commands.entries()) await logStore.write({ entries: [entry(at + 2, 'command', bytes)] })
  if (snapshotIndex > 0) {
    const meta = { lastIncludedIndex: snapshotIndex, lastIncludedTerm: 3, lastIncludedTimestamp: AT }
    const sink = await snapshotStore.create({ ...meta, configuration, configurationIndex: 1 })
    await sink.write(Buffer.from('the state'))
    await sink.commit()
  }
  await snapshotStore.close()
  await logStore.close()
}

describe.each(['wal', 'level'] as const)('a log in the %s store', { tags: 'slow' }, (store) => {
  it('inspect finds the folder node-ID, and shows the identity, members, term, log range and snapshot', async () => {
    await write(store, secrets(6), 4)
    expect((await helios('inspect', data)).stdout.split('\n')).toEqual([
      `${folder}: store ${store}`,
      'identity: a of cluster c, store s, boot 2',
      'hard state: term 4, a vote for b in it',
      'members: a=h:1, b=h:2 (learner)',
      'state machine version: 1',
      expect.stringMatching(/^log: entries 1\.\.6, last term 3, committed at least up to 4, \d+ bytes on disk$/),
      'snapshot: up to entry 4 of term 3, 9 bytes',
      '',
    ])
    const facts = { store, identity, currentTerm: 4, configuration, log: { lastIndex: 6 }, snapshot: { index: 4 } }
    expect(JSON.parse((await helios('inspect', folder, '--json')).stdout)).toMatchObject(facts)
    expect(JSON.parse((await helios('verify', folder, '--json')).stdout)).toMatchObject({ isIntact: true, ...facts })
  })

  it('the commands refuse a log that a running process has open', async () => {
    await write(store)
    const { logStore } = storageOf(store)
    await logStore.open()
    onTestFinished(() => logStore.close())
    const stderr = expect.stringContaining(`in use by ${LOCK_OWNER}: stop that node`)
    for (const name of [...READERS, 'export'] as const) {
      expect(await helios(name, data)).toEqual({ code: 4, stdout: '', stderr })
    }
  })

  it('the commands read what a killed cluster of an earlier release left, and change no byte of it', async () => {
    await cp(fileURLToPath(new URL(`../../golden/releases/dc1e10d/${store}`, import.meta.url)), data, {
      recursive: true,
    })
    // A node would delete this at startup.
    writeFileSync(join(data, 'snapshots', 'local-0.tmp'), '')
    const before = hashesOf(data)
    for (const name of READERS) expect(await helios(name, data)).toMatchObject({ code: 0 })
    expect(hashesOf(data)).toEqual(before)
  })

  it('verify reports a log as damaged if it was compacted but there is no snapshot', async () => {
    await write(store)
    const { logStore } = storageOf(store)
    await logStore.open()
    await logStore.compact(3)
    await logStore.close()
    const stdout = expect.stringMatching(
      /entries: 4\.\.6 .*\nDAMAGED: the log begins at entry 4, and there is no snap/s,
    )
    expect(await helios('verify', data)).toMatchObject({ code: 3, stdout })
    expect(await helios('dump', data, '--from=1')).toEqual({
      code: 0,
      stdout: expect.stringMatching(/^4 .*\n5 .*\n6 .*\n$/),
      stderr: 'helios-raft dump: the log begins at entry 4; a snapshot holds what came before\n',
    })
    const stderr = expect.stringContaining('holds the entries 4..6, and none in the requested range')
    expect(await helios('dump', data, '--to=3')).toEqual({ code: 1, stdout: '', stderr })
  })

  it('verify names the file and byte of a flipped bit, and recover refuses that node', async () => {
    await write(store)
    const file = flipBit(folder, 'secret 3').slice(folder.length + 5)
    const before = hashesOf(data)
    const { code, stdout } = await helios('verify', data)
    expect([code, stdout]).toEqual([3, expect.stringMatching(/^DAMAGED: .*byte \d+.*Leave this node off/)])
    expect(stdout).toContain(file)
    const stderr = expect.stringMatching(/byte \d+.*try another survivor/)
    expect(await helios('recover', data, '--yes')).toEqual({ code: 3, stdout: '', stderr })
    expect(hashesOf(data)).toEqual(before)
  })
})

describe('damage in an older segment, which a node does not read at startup', () => {
  const large = secrets(27, 'x'.repeat(700))

  it('verify finds corruption in an older segment', async () => {
    await write('wal', large)
    flipBit(folder, 'secret 12')
    const { code, stdout } = await helios('verify', data)
    expect(code).toBe(3)
    // Nothing in that segment is trusted, because the damaged part may have replaced earlier entries.
    expect(stdout).toMatch(/^entries: 1\.\.27 .*, of which 0 could be read$/m)
    expect(stdout).toMatch(/^DAMAGED: the log can't be read at its first entry: .*0000000001\.wal.*byte \d+.*Leave/m)
  })

  it.each([
    ['a damaged entry', 15, () => flipBit(folder, 'secret 12')],
    ['a missing segment', 27, () => unlinkSync(join(folder, 'wal', '0000000001.wal'))],
  ])('verify advises starting the node if the snapshot covers the damage (%s)', async (_, snapshotIndex, damage) => {
    await write('wal', large, snapshotIndex)
    damage()
    const { code, stdout } = await helios('verify', data)
    expect(code).toBe(3)
    expect(stdout).toMatch(/^DAMAGED: .*0000000001\.wal.*nothing is lost.*start the node/m)
    expect(stdout).not.toContain('Leave this node off')
  })

  it('verify advises replacing the node if a damaged entry comes after the snapshot', async () => {
    await write('wal', large, 10)
    flipBit(folder, 'secret 12')
    const { stdout } = await helios('verify', data)
    expect(stdout).toMatch(/^DAMAGED: the log can't be read after entry 10: .*Leave this node off/m)
    expect(stdout).not.toContain('snapshot covers')
  })
})

it('verify reports a damaged snapshot, and a marker that keeps the node from starting', async () => {
  await write('wal', secrets(6), 4)
  flipBit(folder, 'the state')
  writeFileSync(join(folder, 'wal', 'history-conflict'), 'entry 3 differs')
  const { problems } = JSON.parse((await helios('verify', data, '--json')).stdout) as { problems: string[] }
  expect(problems).toEqual([
    expect.stringMatching(/\.snap(?!.*replace the member).*start the node, which replays/),
    expect.stringContaining('entry 3 differs'),
  ])
})

it('the plan of recover says that a damaged snapshot is replaced by a complete log', { tags: 'slow' }, async () => {
  await write('wal', secrets(6), 4)
  expect((await helios('recover', data)).stdout).not.toContain('damaged')
  flipBit(folder, 'the state')
  expect((await helios('recover', data)).stdout).toContain('the snapshot is damaged, but the log holds everything')
})

it('verify advises a start instead of a membership change only for a damaged folder of openCluster', {
  tags: 'slow',
}, async () => {
  await write('wal')
  expect((await helios('verify', data)).stdout).not.toContain('With openCluster')
  flipBit(folder, 'secret 3')
  expect((await helios('verify', data)).stdout).toContain("With openCluster, don't change the members")
  await cp(folder, join(data, 'plain'), { recursive: true })
  expect((await helios('verify', join(data, 'plain'))).stdout).not.toContain('With openCluster')
})

it('inspect, verify and the plan of recover report a node that has abandoned a second cluster (H49)', {
  tags: 'slow',
}, async () => {
  await write('wal')
  const { logStore } = storageOf('wal')
  await logStore.open()
  await logStore.write({ identity: { ...identity, nonce: 'abandoned-n' } })
  await logStore.close()
  expect((await helios('inspect', data)).stdout).toContain('abandoned because an older cluster exists')
  expect(await helios('verify', data)).toMatchObject({ code: 3, stdout: expect.stringContaining('a second cluster') })
  expect((await helios('recover', data)).stdout).toContain('LOST: all data of the older cluster')
})

it.each(['h', 'h:0', 'http://h:7000', '::1:7000'])(
  'recover refuses the address %s in a cluster that uses TCP',
  { tags: 'slow' },
  async (address) => {
    await write('wal')
    const stderr = expect.stringContaining('which no node can dial')
    expect(await helios('recover', data, '--address', address, '--yes')).toEqual({ code: 2, stdout: '', stderr })
    expect(await helios('recover', data, '--address', '[::1]:7000')).toMatchObject({ code: 0 })
  },
)

it.runIf(has('root'))("recover warns root if the directory is another user's", { tags: 'slow' }, async () => {
  await write('wal')
  expect((await helios('recover', data)).stderr).toBe('')
  chownSync(folder, 1234, 1234)
  expect((await helios('recover', data)).stderr).toContain('belongs to user 1234')
})

it('the commands create no log where there is none, and ask which node if there are several', {
  tags: 'slow',
}, async () => {
  mkdirSync(folder)
  for (const name of READERS) {
    expect((await helios(name, join(data, 'none'))).stderr).toContain('there is no such file or directory')
    expect(await helios(name, data)).toMatchObject({ code: 1, stderr: expect.stringContaining('no node has a log') })
  }
  expect(readdirSync(data, { recursive: true })).toEqual(['node-a'])
  await write('wal')
  await cp(folder, `${folder}.damaged-1`, { recursive: true })
  expect(await helios('inspect', data)).toMatchObject({ code: 0 })
  expect((await helios('recover', `${folder}.damaged-1`, '--yes')).stderr).toContain('rename it to node-a first')
  await cp(folder, join(data, 'node-b'), { recursive: true })
  const stderr = expect.stringContaining(`Give one of: ${folder}, ${join(data, 'node-b')}\n`)
  expect(await helios('inspect', data)).toEqual({ code: 2, stdout: '', stderr })
})

it('dump prints commands only on request, without control characters or invalid UTF-8', { tags: 'slow' }, async () => {
  const text = 'a\n\u001b[2J\u009b\u202eé'
  await write('wal', [msgpackCodec.encode({ text }), Buffer.from(text), Uint8Array.of(0xc1, 0xff)])
  const contents = async (...flags: string[]) =>
    (await helios('dump', data, ...flags)).stdout.split('\n').map((line) => line.split(' ').slice(5).join(' '))
  expect(await contents()).toEqual(['a=h:1, b=h:2 (learner)', '', '', '', ''])
  const shown = String.raw`"a\n\u001b[2J\x9b\u202eé"`
  expect(await contents('--values', '--from=2')).toEqual([`{"text":${shown}}`, shown, '"0xc1ff"', ''])
  const last = { index: 4, term: 3, type: 'command', timestamp: AT + 4, sizeBytes: 2, description: '' }
  expect(JSON.parse((await helios('dump', data, '--json', '--from=4')).stdout)).toEqual(last)
  expect(JSON.parse((await helios('dump', data, '--json', '--values', '--from=4')).stdout)).toHaveProperty(
    'data',
    'wf8=',
  )
})

it.each([
  ['EPIPE', 0, ''],
  ['ENOSPC', 1, 'helios-raft dump: ENOSPC\n'],
])(
  'dump stops reading when a write fails with %s, and exits with %i',
  { tags: 'slow' },
  async (code, exitCode, message) => {
    await write('level', secrets(4, 'x'.repeat(600_000)))
    const stdout = new Writable({ write: (_chunk, _encoding, done) => done(Object.assign(new Error(code), { code })) })
    const stderr = new Collector()
    expect(await runCommand('dump', [data], { stdout, stderr })).toBe(exitCode)
    expect(stderr.text).toBe(message)
  },
)

it('an interrupted command releases the directory, and exits with 130', { tags: 'slow' }, async () => {
  await write('wal')
  const before = hashesOf(data)
  const abort = new AbortController()
  const stdout = new Writable({ write: (_chunk, _encoding, done) => (abort.abort(), done()) })
  expect(await runCommand('recover', [data, '--yes'], { stdout, stderr: new Collector(), signal: abort.signal })).toBe(
    130,
  )
  expect(hashesOf(data)).toEqual(before)
})

it('a signal interrupts dump while its reader is stalled', { tags: 'slow' }, async () => {
  await write('wal')
  const abort = new AbortController()
  const stdout = new Writable({ write: () => abort.abort() })
  expect(await runCommand('dump', [data], { stdout, stderr: new Collector(), signal: abort.signal })).toBe(130)
})

it('a signal during the last checks of recover --yes leaves the node as it was', { tags: 'slow' }, async () => {
  await write('wal')
  const before = (await helios('inspect', data)).stdout
  const abort = new AbortController()
  const { open } = WalLogStore.prototype
  const spy = vi.spyOn(WalLogStore.prototype, 'open').mockImplementation(function (this: WalLogStore, options) {
    if (options?.readOnly === false) abort.abort()
    return open.call(this, options)
  })
  onTestFinished(() => spy.mockRestore())
  const streams = { stdout: new Collector(), stderr: new Collector(), signal: abort.signal }
  expect(await runCommand('recover', [data, '--yes'], streams)).toBe(130)
  expect((await helios('inspect', data)).stdout).toBe(before)
})

it.each([...READERS, 'restore', 'export', 'certs'] as const)(
  '%s has a help text, and exits with 2 for an unknown flag',
  async (name) => {
    expect((await helios(name, '--help')).stdout).toMatch(new RegExp(`^Usage: helios-raft ${name} [^]*Exit codes`))
    const stderr = `helios-raft ${name}: Unknown option '--what' (see --help)\n`
    expect(await helios(name, '--what')).toEqual({ code: 2, stdout: '', stderr })
  },
)
