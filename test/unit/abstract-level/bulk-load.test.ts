// Tests the tables that restoring a Raft snapshot leaves in a real LevelDB.
// @module-tag slow
import { randomBytes } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { CHECKSUMS, VALUES } from '../../../src/abstract-level/state/records.js'
import { keysInTable } from '../../../src/stores/level/table.js'
import { Driver } from '../../support/level-driver.js'

async function prefixesIn(table: string): Promise<string[]> {
  const prefixes = new Set<string>()
  for await (const keys of keysInTable(table, statSync(table).size)) {
    for (const [prefix] of keys) prefixes.add(String.fromCharCode(prefix!))
  }
  return [...prefixes]
}

it('a LevelState restore writes every entry into tables that do not overlap, so none needs compaction', async () => {
  const leader = await Driver.open()
  const follower = await Driver.open()
  leader.commandBytes = Number.POSITIVE_INFINITY
  // Long keys make the restore write its collected checksum records twice.
  const keys = Array.from({ length: 3_000 }, (_, at) => String(1e4 + at).padEnd(4_000, 'k'))
  const written = keys.map((key) => [key, randomBytes(8).toString('hex')] as const)
  await leader.level().batch(written.map(([key, value]) => ({ type: 'put', key, value })))
  await leader.commit()

  await follower.restoreFrom(leader)

  const folder = join(follower.folder, 'db-1')
  const tables = readdirSync(folder).filter((name) => name.endsWith('.ldb'))
  const prefixes = await Promise.all(tables.sort().map((name) => prefixesIn(join(folder, name))))
  expect(prefixes).toEqual([[VALUES], [CHECKSUMS], [VALUES], [CHECKSUMS]])
  await follower.reopen()
  expect(await follower.level().iterator().all()).toEqual(written)
})
