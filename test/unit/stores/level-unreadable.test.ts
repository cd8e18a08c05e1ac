// Disk faults in LevelDB's files other than log corruption: an unreadable sector, and a power cut while the first start
// creates the files. LevelDB memory-maps its tables, so an unreadable page kills the process.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { levelStorage } from '../../../src/stores/level/index.js'
import { commands } from '../../../src/testing/suites/log-fixture.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

let root = ''
beforeEach(() => {
  root = tempDirectory('helios-unreadable-')
})

const problemOf = async (directory: string): Promise<unknown> =>
  await levelStorage({ directory })
    .logStore.open()
    .catch((error: unknown) => error)

async function closedLog(): Promise<string> {
  for (let opening = 0; opening < 2; opening++) {
    const { logStore } = levelStorage({ directory: root })
    const { lastIndex } = await logStore.open()
    await logStore.write({ entries: commands(lastIndex + 1, lastIndex + 9, 1) })
    await logStore.close()
  }
  return join(root, 'log')
}

test.runIf(has('linux'))('an unreadable journal fails with RAFT_STORAGE and the file name', async () => {
  const folder = await closedLog()
  const journal = (await readdir(folder)).find((name) => name.endsWith('.log')) ?? ''
  await rm(join(folder, journal))
  // Its first page can't be read.
  await symlink('/proc/self/mem', join(folder, journal))
  const error = await problemOf(root)
  expect(error).toMatchObject({ code: 'RAFT_STORAGE' })
  expect(String(error)).toContain(`'${join(folder, journal)}' can't be read: EIO`)
})

const READER = `
  import { truncate } from 'node:fs/promises'
  import { levelStorage } from "${new URL('../../../dist/stores/level/index.js', import.meta.url).href}"
  const { logStore } = levelStorage({ directory: process.argv[1] })
  await logStore.open()
  // The table stays mapped, and now its bytes can't be read.
  await logStore.read(1, 1, 1)
  await truncate(process.argv[2], 0)
  await logStore.read(1, 1, 1)
`

test.runIf(has('linux'))(
  'when a memory-mapped LevelDB table file becomes unreadable, the process dies with SIGBUS, and the next start reports that file as corrupt',
  { tags: 'slow' },
  async () => {
    const folder = await closedLog()
    const table = join(folder, (await readdir(folder)).find((name) => name.endsWith('.ldb')) ?? '')
    const reader = spawn(process.execPath, ['--input-type=module', '-e', READER, root, table], { stdio: 'ignore' })
    expect(await once(reader, 'exit')).toEqual([null, 'SIGBUS'])
    const error = await problemOf(root)
    expect(error).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(String(error)).toContain(table)
  },
)

async function logWith(files: Readonly<Record<string, string>>): Promise<string> {
  const folder = join(root, 'log')
  await mkdir(folder)
  for (const [name, content] of Object.entries(files)) await writeFile(join(folder, name), content)
  return folder
}

const CREATED = { CURRENT: 'MANIFEST-000001\n', 'MANIFEST-000001': '' }

test.each([
  ['before its first journal', CREATED],
  ['after its first journal', { ...CREATED, '000003.log': '' }],
  ['while it writes its second manifest', { ...CREATED, '000003.log': '', 'MANIFEST-000002': 'torn' }],
  ['before the name CURRENT is durable', { 'MANIFEST-000001': '', '000003.log': '' }],
])('a power cut while LevelDB creates a log, %s, leaves a usable directory', async (_, files) => {
  await logWith(files)
  await closedLog()
  const { logStore } = levelStorage({ directory: root })
  expect((await logStore.open()).lastIndex).toBe(18)
  await logStore.close()
})

test.each([
  ['a journal with content', { ...CREATED, '000003.log': 'x' }],
  ['a table', { ...CREATED, '000003.log': '', '000005.ldb': '' }],
  ['a high-water mark', { ...CREATED, '000003.log': '', reached: '' }],
  ['CURRENT naming a later manifest', { CURRENT: 'MANIFEST-000002\n', 'MANIFEST-000002': '', '000003.log': '' }],
  ['only a later manifest and an empty journal', { 'MANIFEST-000002': '', '000003.log': '' }],
])('a damaged LevelDB log with %s is not taken for an interrupted creation, and keeps its files', async (_, files) => {
  const folder = await logWith(files)
  expect(await problemOf(root)).toMatchObject({ code: 'RAFT_CORRUPTION' })
  expect(await readdir(folder)).toEqual(expect.arrayContaining(Object.keys(files)))
})
