// Tests the SQLite bank of examples/state-on-disk. If this Node.js lacks `node:sqlite`, the file reruns itself in a
// newer version.
import { execFile } from 'node:child_process'
import { createRequire, isBuiltin } from 'node:module'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { deposit, testBank } from './bank-tests.js'

interface Statement {
  all(): unknown
}

interface Database {
  exec(sql: string): void
  prepare(sql: string): Statement
}

const NEWER_NODE = '22.23.3'
const inProject = (path: string) => new URL(`../../../${path}`, import.meta.url)

if (isBuiltin('node:sqlite')) {
  const { SqliteBank } = await import('../../../examples/state-on-disk/src/sqlite-bank.js')
  describe('the bank on SQLite', () => testBank('sqlite', () => new SqliteBank()))
  await import('./sqlite-state-tests.js')
  await import('./sqlite-released-tests.js')

  const { DatabaseSync } = createRequire(import.meta.url)('node:sqlite') as { DatabaseSync: { prototype: Database } }

  /** Opens a bank that has committed a deposit of 100, and has applied one of 10 since. */
  const bankWithUncommittedDeposit = async () => {
    const exec = vi.spyOn(DatabaseSync.prototype, 'exec')
    const prepare = vi.spyOn(DatabaseSync.prototype, 'prepare')
    onTestFinished(() => void vi.restoreAllMocks())
    const bank = new SqliteBank()
    const context = { folder: tempDirectory(), reportCorruption: vi.fn() }
    await bank.disk.open(context)
    onTestFinished(() => bank.disk.close())
    bank.apply(deposit('ann', 100))
    await bank.disk.commit({ index: 1, receipt: Uint8Array.of(1), keepAfter: 0 })
    bank.apply(deposit('ann', 10))
    const selectAt = prepare.mock.calls.findIndex(([text]) => text.startsWith('SELECT balance'))
    const select = prepare.mock.results[selectAt]!.value as Statement
    return { bank, context, select, database: exec.mock.contexts[0] as Database }
  }

  it('after a failed query has rolled back its transaction, the SQLite bank refuses all calls and does not record the lost commands as committed', async () => {
    const { bank, context, select, database } = await bankWithUncommittedDeposit()
    // Like a full disk, this statement fails and ends the transaction.
    vi.spyOn(select, 'all').mockImplementationOnce(() =>
      database.prepare('INSERT OR ROLLBACK INTO receipts VALUES (9, NULL)').all(),
    )
    expect(() => bank.balance('ann')).toThrow('NOT NULL')

    expect(() => bank.balance('ann')).toThrow('SQLite failed earlier')
    expect(() => bank.apply(deposit('ann', 1))).toThrow('SQLite failed earlier')
    expect(() => bank.disk.commit({ index: 2, receipt: Uint8Array.of(2), keepAfter: 0 })).toThrow('NOT NULL')

    await bank.disk.close()
    expect(await bank.disk.open(context)).toEqual([Uint8Array.of(1)])
    expect(bank.balance('ann')).toBe(100)
    expect(context.reportCorruption).not.toHaveBeenCalled()
  })

  it('the SQLite bank keeps working after a query with an invalid argument', async () => {
    const { bank } = await bankWithUncommittedDeposit()
    expect(() => bank.balance(undefined as never)).toThrow('cannot be bound')
    expect(bank.balance('ann')).toBe(110)
  })
} else {
  it(`the bank on SQLite passes its tests on Node ${NEWER_NODE}`, { timeout: 600_000 }, async ({ signal }) => {
    expect(process.versions.node, 'this version must have node:sqlite').not.toBe(NEWER_NODE)
    const { binaryOf } = (await import(inProject('scripts/compat/runtimes/binaries.mjs').href)) as {
      binaryOf(runtime: unknown): Promise<string>
    }
    const { nodeOf } = (await import(inProject('scripts/compat/runtimes/list.mjs').href)) as {
      nodeOf(version: string): unknown
    }
    const node = await binaryOf(nodeOf(NEWER_NODE))
    const args = ['node_modules/vitest/vitest.mjs', 'run', '--project=long*', fileURLToPath(import.meta.url)]
    const options = { cwd: inProject(''), env: { ...process.env, NO_COLOR: '1' }, signal }

    const { error, printed } = await new Promise<{ error: unknown; printed: string }>((resolve) =>
      execFile(node, args, options, (error, stdout, stderr) => resolve({ error, printed: stdout + stderr })),
    )

    expect(error, printed).toBeNull()
    // A test that was skipped there would be missing from the report of this run.
    expect(printed).toMatch(/Tests +\d\d+ passed \(/)
  })
}
