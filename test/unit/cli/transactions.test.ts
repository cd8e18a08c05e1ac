// The offline commands on the log and the backup of a real node with transactions.
// @module-tag slow
import { createWriteStream } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { entryLine } from '../../../src/cli/offline/entry-text.js'
import {
  type Codec,
  combine,
  createStateMachine,
  jsonCodec,
  MemoryNetwork,
  msgpackCodec,
  RaftNode,
} from '../../../src/index.js'
import type { AnyStateMachine } from '../../../src/interfaces/state-machine-types.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { helios } from './helios.js'

type Bank = ReturnType<typeof createBank>
type Calls = ReturnType<Bank['through']>

const CALLER = { caller: expect.stringMatching(/^a\//) }
const STACK = expect.stringContaining('RangeError: secret is overdrawn')
const OVERDRAWN = { name: 'RangeError', message: 'secret is overdrawn', fields: { cents: 900 }, stack: STACK }
const LAYOUTS = {
  alone: (bank: Bank) => bank,
  nested: (bank: Bank) => combine({ shop: combine({ bank }) }),
  adopted: (bank: Bank) => {
    const old = createStateMachine({ initialState: {}, apply: () => null })
    return combine({ old, bank }, { adopt: 'old' })
  },
}

function createBank() {
  return createStateMachine({
    initialState: { accounts: new Map([['secret', { cents: 1000 }]]) },
    transactions: {
      withdraw({ accounts }, cents: number) {
        const account = accounts.get('secret') as { cents: number }
        if (account.cents >= cents) return (account.cents -= cents)
        throw Object.assign(new RangeError('secret is overdrawn'), { cents: account.cents })
      },
      echo: (_state, value: unknown) => value,
    },
  })
}

/** Returns a stopped node's directory, and its backup. */
async function filesAfter(
  work: (calls: Calls) => Promise<unknown>,
  { layout = 'alone', codec }: { readonly layout?: keyof typeof LAYOUTS; readonly codec?: Codec<unknown> } = {},
) {
  const root = tempDirectory()
  const files = { directory: join(root, 'data'), backup: join(root, 'backup') }
  const bank = createBank()
  const node = new RaftNode({
    id: 'a',
    stateMachine: LAYOUTS[layout](bank) as AnyStateMachine,
    transport: new MemoryNetwork().transport('a'),
    bootstrap: [{ id: 'a', address: 'a' }],
    codec,
    ...walStorage({ directory: files.directory, segmentBytes: 65_536 }),
  })
  onTestFinished(() => node.stop())
  await node.start()
  await node.waitFor(({ ready, stateVersion }) => ready && stateVersion?.inForce === stateVersion?.newest)
  await work(bank.through(node))
  await pipeline(node.backup(), createWriteStream(files.backup))
  await node.stop()
  return files
}

/** Every outcome, each in a batch of its own. */
async function withdrawals({ withdraw, echo }: Calls): Promise<void> {
  await withdraw(100, { idempotencyKey: 'secret-2' })
  await expect(withdraw(5000, { idempotencyKey: 'secret-1' })).rejects.toThrow('overdrawn')
  await expect(withdraw(1, { idempotencyKey: 'secret-2' })).rejects.toMatchObject({ code: 'RAFT_KEY_REUSED' })
  await echo('secret')
}

function jsonLines(text: string): Record<string, any>[] {
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
}

/** Returns what `dump --values` prints for a command, after the entry's size. */
function lineOf(command: unknown): string {
  const entry = { index: 1, term: 1, type: 'command', timestamp: 0, data: msgpackCodec.encode(command) } as const
  return entryLine(entry, true).split(' ').slice(5).join(' ')
}

/** Returns the commands that `dump --values` prints for batches. */
async function dumpedBatches(directory: string): Promise<Record<string, any>[]> {
  const { stdout } = await helios('dump', directory, '--values')
  const lines = stdout.split('\n').filter((line) => line.includes(' transactions '))
  return lines.map((line) => JSON.parse(line.slice(line.indexOf('{'))))
}

describe.each([
  ['msgpackCodec', msgpackCodec],
  ['jsonCodec', jsonCodec],
])('dump of transactions with %s', (_name, codec) => {
  it.each([
    ['alone', (batch: object) => batch],
    ['nested', (batch: object) => ({ part: 'shop', command: { part: 'bank', command: batch } })],
    ['adopted', (batch: object) => ({ $part: 'bank', command: batch })],
  ] as const)('a batch shows its calls, and their data only with --values (%s)', async (layout, wrap) => {
    const { directory } = await filesAfter(withdrawals, { layout, codec })
    for (const flags of [[], ['--json']]) {
      const { stdout } = await helios('dump', directory, ...flags)
      expect(stdout.replaceAll('\\"', '"')).toContain('transactions "withdraw"=1')
      expect(stdout).not.toContain('secret')
    }

    const batches = await dumpedBatches(directory)
    const values = { accounts: { $Map: [['secret', { cents: 1000 }]] } }
    const withdraw = { transaction: 'withdraw', ...CALLER, effects: [] }
    const effects = [{ path: "accounts['secret'].cents", set: 900 }]
    const calls = [
      { ...withdraw, number: 1, idempotencyKey: 'secret-2', outcome: 'returned', result: 900, effects },
      { ...withdraw, number: 2, idempotencyKey: 'secret-1', outcome: 'threw', error: OVERDRAWN },
      { ...withdraw, number: 3, outcome: 'keyReused' },
      { transaction: 'echo', ...CALLER, number: 4, outcome: 'returned', result: 'secret', effects: [] },
    ]
    expect(batches).toMatchObject([
      wrap({ $transactions: 1, revision: 0, fields: { names: ['accounts'], values }, calls: [] }),
      ...calls.map((call, at) => wrap({ $transactions: 1, revision: at + 1, calls: [call] })),
    ])
    const entries = jsonLines((await helios('dump', directory, '--json', '--values')).stdout)
    expect(entries.flatMap(({ command }) => command ?? [])).toEqual(batches)
  })
})

describe('the values of transactions in dump and export', () => {
  async function printed(value: unknown) {
    const { directory, backup } = await filesAfter(({ echo }) => echo(value, { idempotencyKey: 'key' }))
    const dumped = (await helios('dump', directory, '--values')).stdout
    return { directory, dumped, exported: (await helios('export', backup)).stdout }
  }

  it('what JSON lacks is tagged, the order is kept, and a cycle is a reference', async () => {
    const cyclic: Record<string, unknown> = { z: new Set([2n, undefined]), a: new Map([[Number.NaN, new Date(0)]]) }
    Object.assign(cyclic, { bytes: Uint8Array.of(1), tag: { $ref: 1 }, self: cyclic })
    const { dumped, exported } = await printed(cyclic)
    const start =
      '"result":{"z":{"$Set":[{"$bigint":"2"},{"$undefined":true}]},' +
      '"a":{"$Map":[[{"$number":"NaN"},{"$Date":"1970-01-01T00:00:00.000Z"}]]},' +
      '"bytes":{"$bytes":"AQ=="},"tag":{"$Object":{"$ref":1}},"self":'
    expect(dumped).toContain(`${start}{"$ref":["calls",0,"result"]}}`)
    expect(exported).toContain(`${start}{"$ref":["result"]}}`)
  })

  it("text can't start a line or control the terminal", async () => {
    const { dumped, exported } = await printed('é\n\u001b\u009b\u202e')
    expect(dumped).toContain(String.raw`"result":"é\n\u001b\x9b\u202e"`)
    expect(exported).toContain(String.raw`"result":"é\n\u001b\u009b\u202e"`)
  })

  it('a value that is nested too deeply is printed as it is stored', async () => {
    let chain: unknown = 'innermost'
    for (let depth = 0; depth < 300; depth++) chain = [chain]
    const { directory, exported } = await printed(chain)
    expect((await dumpedBatches(directory)).at(-1)).toMatchObject({ calls: expect.stringContaining('innermost') })
    expect(jsonLines(exported).at(-1)).toMatchObject({ stored: expect.stringContaining('innermost') })
  })

  it('the calls of one batch are counted by transaction, and each names its caller', () => {
    const calls = '[["a/1","b/1"],[[0,1,"pay",0,1,null],[1,1,"open",0,2,null],[1,2,"pay",0,3,null]]]'
    const line = lineOf({ $transactions: 1, fields: '', calls })
    expect(line).toMatch(/^transactions "pay"=2 "open"=1 .*"a\/1".*"b\/1".*"b\/1"/)
  })

  it.each([
    { $transactions: 2, fields: '', calls: '[[],[]]' },
    { $transactions: 1, calls: 'of the application' },
  ])('a command that only looks like a batch is printed like any other: %j', (command) => {
    expect(lineOf(command)).toBe(JSON.stringify(command))
  })
})

describe('a backup with the records of transactions', () => {
  it.each([
    ['alone', 'main'],
    ['nested', 'shop/bank'],
  ] as const)('export prints the state, the record, and the keys in order (%s)', async (layout, state) => {
    const { backup } = await filesAfter(withdrawals, { layout })
    const key = { state, expiresAt: expect.any(Number), fingerprint: expect.any(String) }
    expect(jsonLines((await helios('export', backup)).stdout)).toEqual([
      { state, path: ['accounts'], type: 'Map' },
      { state, path: ['accounts', 'secret'], value: { cents: 900 } },
      { state, transactions: expect.objectContaining({ revision: 5, skippedAt: 0, fields: ['accounts'] }) },
      { ...key, idempotencyKey: 'secret-1', outcome: 'threw', error: OVERDRAWN },
      { ...key, idempotencyKey: 'secret-2', outcome: 'returned', result: 900 },
    ])
  })

  it('verify, restore and inspect accept it, and print none of its data', async () => {
    const { backup } = await filesAfter(withdrawals)
    const restored = join(tempDirectory(), 'restored')
    const outcomes = [
      await helios('verify', backup),
      await helios('restore', backup, restored, '--yes'),
      await helios('verify', restored),
      await helios('inspect', restored),
    ]
    expect(outcomes).toMatchObject(Array(4).fill({ code: 0, stdout: expect.not.stringContaining('secret') }))
  })
})
