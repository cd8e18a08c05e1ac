// Tests the SQLite bank of examples/state-on-disk.
import { DatabaseSync, type StatementSync } from 'node:sqlite'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { SqliteBank } from '../../../examples/state-on-disk/src/sqlite-bank.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { deposit, testBank } from './bank-tests.js'
import './sqlite-released-tests.js'
import './sqlite-state-tests.js'

describe('the bank on SQLite', () => testBank('sqlite', () => new SqliteBank()))

/** Opens a bank that has committed a deposit of 100, and has applied one of 10 since. */
async function bankWithUncommittedDeposit() {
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
  const select = prepare.mock.results[selectAt]!.value as StatementSync
  return { bank, context, select, database: exec.mock.contexts[0] as DatabaseSync }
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
  expect(() => bank.balance(Symbol() as never)).toThrow('cannot be bound')
  expect(bank.balance('ann')).toBe(110)
})
