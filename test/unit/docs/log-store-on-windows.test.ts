// The log store of docs/how-to/write-a-log-store.md, where a directory can't be synced.
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { LogStore } from '../../../src/interfaces/log-store.js'
import { commands } from '../../../src/testing/suites/log-fixture.js'
import { imitatePlatform, refuseDirectorySyncs } from '../../support/imitated-windows.js'
import { tempDirectory } from '../../support/temp-directory.js'

const SAMPLE = '../../../examples/guides/log-store/file-log-store.mjs'
const { FileLogStore } = (await import(SAMPLE)) as { FileLogStore: new (path: string) => LogStore }

async function writeOn(platform: NodeJS.Platform): Promise<void> {
  const store = new FileLogStore(join(tempDirectory(), 'log.json'))
  imitatePlatform(platform)
  refuseDirectorySyncs()
  await store.open()
  await store.write({ entries: commands(1, 1, 1) }).finally(() => store.close())
}

test("the guide's log store syncs no directory on Windows", async () => {
  await expect(writeOn('win32')).resolves.toBeUndefined()
})

test("the guide's log store fails a write on Linux if its directory can't be synced", async () => {
  await expect(writeOn('linux')).rejects.toThrow('EPERM')
})
