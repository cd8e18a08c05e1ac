// The SQLite bank opens what its release without `SqliteState` wrote; see make-sqlite-fixture.mjs.
// sqlite-bank.long.test.ts loads these tests.
import { cpSync, createReadStream } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { restoreBackup } from 'helios-raft'
import { expect, it, onTestFinished, vi } from 'vitest'
import { SqliteBank } from '../../../examples/state-on-disk/src/sqlite-bank.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { clusterOf, deposit, PATIENT } from './bank-tests.js'

const FIXTURE: string = fileURLToPath(new URL('../../golden/sqlite-bank', import.meta.url))

it('the SQLite bank continues on the database of its earlier release, and sends it to a new member', async () => {
  const { root, start } = clusterOf(() => new SqliteBank())
  cpSync(join(FIXTURE, 'a'), join(root, 'a'), { recursive: true })
  const { node } = await start('a')
  expect((await node.propose(deposit('ann', 1), PATIENT)).result).toEqual({ balance: 76 })

  const { balance } = await start('b')
  await node.addMember({ id: 'b', address: 'b' }, PATIENT)
  expect([await balance('ann'), await balance('bob')]).toEqual([76, 30])
})

it('the SQLite bank restores the snapshot in a backup of its earlier release', async () => {
  const { start, storageOf } = clusterOf(() => new SqliteBank())
  const backup = createReadStream(join(FIXTURE, 'backup'))
  await restoreBackup({ ...storageOf('new'), member: { id: 'new', address: 'new' }, backup })
  const { balance } = await start('new')
  expect([await balance('ann'), await balance('bob')]).toEqual([70, 30])
})

it('the SQLite bank restores the empty snapshot that its earlier release wrote without accounts', async () => {
  const bank = new SqliteBank()
  await bank.disk.open({ folder: tempDirectory(), reportCorruption: vi.fn() })
  onTestFinished(() => bank.disk.close())
  bank.apply(deposit('ann', 100))
  await bank.restore(Readable.from([]))
  expect(bank.balance('ann')).toBe(0)
})
