// The folder of a LevelState, while another program holds its files on Windows.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { LevelDatabases } from '../../../src/abstract-level/state/level-databases.js'
import { type FileCall, holdFile, imitatePlatform } from '../../support/imitated-windows.js'
import { tempDirectory } from '../../support/temp-directory.js'

test.each<[FileCall, RegExp]>([
  ['writeFile', /unclosed-starts$/],
  ['rename', /current-db$/],
  ['rm', /unclosed-starts$/],
])('a LevelState switches to a new database when Windows refuses one %s of %s', async (call, pattern) => {
  const folder = tempDirectory()
  imitatePlatform('win32')
  const hold = holdFile(call, pattern)
  const databases = new LevelDatabases(folder, { cacheBytes: 1024, verifiedBytes: 0 })
  const database = await databases.openNext()
  await databases.makeCurrent(database).finally(() => database.close())
  expect(readFileSync(join(folder, 'current-db'), 'latin1')).toBe('db-1')
  expect(hold.refusals).toBe(1)
})
