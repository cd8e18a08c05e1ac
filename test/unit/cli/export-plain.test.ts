// `helios-raft export` on the backups of real nodes whose states come from `createStateMachine`.
// @module-tag slow
import { createWriteStream, statSync, truncateSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { LevelState } from '../../../src/abstract-level/index.js'
import { runCommand } from '../../../src/cli/run-command.js'
import { combine, createStateMachine, MemoryNetwork, RaftNode } from '../../../src/index.js'
import type { AnyStateMachine } from '../../../src/interfaces/state-machine-types.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { Collector, flipBit, helios } from './helios.js'

const plain = (initialState: object, concurrentSnapshots = false) =>
  createStateMachine({ initialState, apply: () => null, concurrentSnapshots })
const opaque = () => ({ apply: () => null, snapshot: () => Uint8Array.of(1), restore: async () => {} })
const records = (count: number) => ({ records: new Map(Array.from({ length: count }, (_, at) => [at, 'Quixotic'])) })
const countLine = (state: string, count: number) => `{"state":"${state}","path":["count"],"value":${count}}\n`

/** Returns the path of a backup, beside the stopped node's directory `data`. */
async function backupOf(stateMachine: AnyStateMachine, prepare?: (node: RaftNode) => Promise<unknown>) {
  const root = tempDirectory()
  const node = new RaftNode({
    id: 'a',
    stateMachine,
    transport: new MemoryNetwork().transport('a'),
    bootstrap: [{ id: 'a', address: 'a' }],
    ...walStorage({ directory: join(root, 'data'), segmentBytes: 65_536 }),
  })
  onTestFinished(() => node.stop())
  await node.start()
  await node.ready()
  await prepare?.(node)
  await pipeline(node.backup(), createWriteStream(join(root, 'backup')))
  await node.stop()
  return join(root, 'backup')
}

describe('the export of a backup with plain states', () => {
  it.each([false, true])(
    'export prints a lone state, and its index on stderr (concurrentSnapshots: %s)',
    async (isOn) => {
      const stateMachine = createStateMachine({
        initialState: { count: 0 },
        apply: (state, by: number) => (state.count += by),
        concurrentSnapshots: isOn,
      })
      let index = 0
      const backup = await backupOf(stateMachine, async (node) => {
        const session = await node.openSession()
        index = (await session.propose(3)).index
      })
      const stderr = expect.stringContaining(`'${backup}' holds the state up to entry ${index} of cluster`)
      expect(await helios('export', backup)).toEqual({ code: 0, stdout: countLine('main', 3), stderr })
    },
  )

  it('export prints nested parts by name, names those that it skips, and prints only one with --state', async () => {
    const shop = combine({ orders: plain({ count: 2 }, true), custom: opaque() })
    const backup = await backupOf(combine({ shop, bank: plain({ count: 1 }) }))
    const stdout = countLine('bank', 1) + countLine('shop/orders', 2)
    const stderr = expect.stringContaining("skipped the state 'shop/custom': it is neither")
    expect(await helios('export', backup)).toEqual({ code: 0, stdout, stderr })
    expect(await helios('export', backup, '--state=bank')).toMatchObject({ code: 0, stdout: countLine('bank', 1) })
    expect(await helios('export', backup, '--state=shop/custom')).toEqual({
      code: 2,
      stdout: '',
      stderr: expect.stringContaining('Give --state with one of: bank, shop/orders\n'),
    })
    expect(await helios('export', backup, '--database=main')).toMatchObject({ code: 2, stdout: '' })
  })

  it('export prints an adopted part', async () => {
    const stateMachine = combine({ bank: plain({ count: 1 }), shop: plain({ count: 2 }) }, { adopt: 'bank' })
    const backup = await backupOf(stateMachine, (node) => node.propose({ part: 'shop', command: null }))
    expect((await helios('export', backup)).stdout).toBe(countLine('bank', 1) + countLine('shop', 2))
  })

  it('prefers a LevelState, and says how to export the plain state beside it', async () => {
    const backup = await backupOf(combine({ data: new LevelState(), bank: plain({ count: 1 }) }))
    const stderr = expect.stringMatching(/'bank': export it with --state bank\n.*this LevelState has no keys/)
    expect(await helios('export', backup)).toMatchObject({ stdout: '', stderr })
    expect(await helios('export', backup, '--state=bank')).toMatchObject({ code: 0, stdout: countLine('bank', 1) })
  })

  it('export keeps text as text, without letting it start a line or control the terminal', async () => {
    const text = 'é値🎈\n\u001b\u009b\u2028\ud800'
    const { stdout } = await helios('export', await backupOf(plain({ notes: { [text]: text } })))
    const escaped = '"é値🎈\\n\\u001b\\u009b\\u2028\\ud800"'
    expect(stdout.split('\n').slice(1)).toEqual([`{"state":"main","path":["notes",${escaped}],"value":${escaped}}`, ''])
  })

  it("names the cause and a way out for a state of unknown format, and for a node's directory", async () => {
    expect(await helios('export', await backupOf(opaque()))).toEqual({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(/nothing to export .* neither from createStateMachine .*`helios-raft restore`/),
    })
    const directory = join(dirname(await backupOf(plain({ count: 1 }))), 'data')
    const stderr = expect.stringContaining('`helios-raft backup FILE --member ID`')
    expect(await helios('export', directory)).toEqual({ code: 1, stdout: '', stderr })
  })

  it('export refuses a plain state to which a wrapper has appended bytes', async () => {
    const inner = plain({ count: 1 })
    async function* snapshot(): AsyncGenerator<Uint8Array> {
      yield* (inner.snapshot as () => AsyncIterable<Uint8Array>)()
      yield Uint8Array.of(1)
    }
    const stderr = expect.stringContaining("the state 'main' is from a newer release, or a wrapper has changed")
    expect(await helios('export', await backupOf({ ...opaque(), snapshot }))).toEqual({ code: 1, stdout: '', stderr })
  })

  it('export prints nothing of a truncated or damaged backup', async () => {
    const truncated = await backupOf(plain(records(10)))
    truncateSync(truncated, statSync(truncated).size - 1)
    expect(await helios('export', truncated)).toMatchObject({ code: 3, stdout: '' })
    const damaged = flipBit(dirname(await backupOf(plain(records(10)))), 'Quixotic')
    expect(await helios('export', damaged)).toMatchObject({ code: 3, stdout: '' })
  })

  it('export prints every page of a large state, ends quietly at a closed pipe, and can be interrupted', async () => {
    const backup = await backupOf(plain(records(20_000)))
    const whole = await helios('export', backup)
    expect(new Set(whole.stdout.trimEnd().split('\n')).size).toBe(20_001)
    const closed = new Writable({ write: (_, __, done) => done(Object.assign(new Error('closed'), { code: 'EPIPE' })) })
    const stderr = new Collector()
    expect(await runCommand('export', [backup], { stdout: closed, stderr })).toBe(0)
    expect(stderr.text).not.toContain('closed')
    const abort = new AbortController()
    const stdout = new Writable({ write: (_, __, done) => done(void abort.abort()) })
    expect(await runCommand('export', [backup], { stdout, stderr, signal: abort.signal })).toBe(130)
  })
})
