// Windows can't rename a folder while any file in it is open.
import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { systemFolders } from '../../../src/cluster/startup/folders.js'
import { holdFile, imitatePlatform } from '../../support/imitated-windows.js'
import { tempDirectory } from '../../support/temp-directory.js'

test('a damaged folder is set aside once another program releases it', async () => {
  const directory = tempDirectory()
  mkdirSync(join(directory, 'damaged'))
  imitatePlatform('win32')
  holdFile('rename', /damaged$/, { code: 'EPERM' })
  await systemFolders.rename(join(directory, 'damaged'), join(directory, 'aside'))
  expect(readdirSync(directory)).toEqual(['aside'])
})
