// A LevelDB log that is opened read-only: what its temporary copy holds, and that nothing reaches the original.
import { randomBytes } from 'node:crypto'
import { lstatSync, readdirSync, readFileSync, unlinkSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { levelStorage } from '../../../src/stores/level/index.js'
import { copyDatabase } from '../../../src/stores/level/scratch-copy.js'
import { command } from '../../../src/testing/suites/log-fixture.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { withFormat } from '../../tools/src/base/level-formats.js'
import { flipBit, hashesOf } from '../cli/helios.js'

const ENTRY_BYTES = 20_000

let directory = ''
let folder = ''
let scratch = ''
beforeEach(async () => {
  directory = tempDirectory()
  scratch = tempDirectory()
  folder = join(directory, 'log')
  const { logStore } = levelStorage({ directory })
  // With a record for each entry, the tests can damage single entries.
  await withFormat(logStore, { allowsBatchRecords: false }).open()
  const entries = Array.from({ length: 10 }, (_, at) => {
    const data = randomBytes(ENTRY_BYTES)
    data.write(`entry ${at + 1}.`, ENTRY_BYTES / 2)
    return { ...command(at + 1, 1), data }
  })
  await logStore.write({ entries })
  await logStore.close()
  // Reopening converts the journal into a table.
  await logStore.open()
  await logStore.close()
  stubTmpdir(scratch)
})
afterEach(() => void vi.unstubAllEnvs())

function stubTmpdir(path: string): void {
  // Windows reads TEMP instead.
  for (const name of ['TMPDIR', 'TEMP']) vi.stubEnv(name, path)
}

const namesLike = (pattern: RegExp) => readdirSync(folder).filter((name) => pattern.test(name))

test.runIf(has('symlinks'))(
  'a LevelDB log that is opened read-only, even by a relative path, takes no space for its tables in TMPDIR',
  { tags: 'slow' },
  async () => {
    const before = hashesOf(directory)
    const { logStore } = levelStorage({ directory: relative(process.cwd(), directory) })
    await logStore.open({ readOnly: true })
    onTestFinished(() => logStore.close())
    expect(await logStore.read(1, 10, Number.MAX_SAFE_INTEGER)).toHaveLength(10)
    const files = readdirSync(scratch, { recursive: true, encoding: 'utf8' }).map((name) => join(scratch, name))
    expect(files.reduce((sum, file) => sum + lstatSync(file).size, 0)).toBeLessThan(ENTRY_BYTES)
    await logStore.close()
    expect([hashesOf(directory), readdirSync(scratch)]).toEqual([before, []])
  },
)

test.runIf(has('symlinks'))('a scratch copy links to the manifest, which may be large', async () => {
  await copyDatabase(folder, scratch)
  expect(namesLike(/^MANIFEST/).map((name) => lstatSync(join(scratch, name)).isSymbolicLink())).toEqual([true])
})

test('a read-only open repairs two damaged blocks of one table in its copy, and not in the original', async () => {
  for (const text of ['entry 3.', 'entry 5.']) flipBit(folder, text)
  const before = hashesOf(directory)
  const { logStore } = levelStorage({ directory })
  const log = await logStore.open({ readOnly: true, mayDiscard: async (index) => index <= 7 })
  onTestFinished(() => logStore.close())
  expect(log.firstIndex).toBeGreaterThan(5)
  expect(await logStore.read(8, 10, Number.MAX_SAFE_INTEGER)).toHaveLength(3)
  await logStore.close()
  expect(hashesOf(directory)).toEqual(before)
})

test('a read-only open of a log that has lost all but its tables fails with RAFT_CORRUPTION', async () => {
  for (const name of namesLike(/(?<!\.ldb)$/)) unlinkSync(join(folder, name))
  const { logStore } = levelStorage({ directory })
  await expect(logStore.open({ readOnly: true })).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
})

test("a read-only open of a database whose creation was interrupted doesn't rewrite its first manifest", async () => {
  const [name = ''] = namesLike(/^MANIFEST/)
  const [journal = ''] = namesLike(/\.log$/)
  const manifest = readFileSync(join(folder, name))
  for (const each of namesLike(/./)) unlinkSync(join(folder, each))
  const files = { CURRENT: 'MANIFEST-000001\n', 'MANIFEST-000001': manifest, [journal]: '' }
  for (const [each, content] of Object.entries(files)) writeFileSync(join(folder, each), content)
  const before = hashesOf(directory)
  const { logStore } = levelStorage({ directory })
  await logStore.open({ readOnly: true })
  await logStore.close()
  expect(hashesOf(directory)).toEqual(before)
})

test('a read-only open with an unusable TMPDIR advises another folder, not a start of the node', async () => {
  stubTmpdir(join(scratch, 'missing'))
  const message = expect.stringMatching(/ENOENT.*set TMPDIR to another folder\.$/)
  const { logStore } = levelStorage({ directory })
  await expect(logStore.open({ readOnly: true })).rejects.toMatchObject({ code: 'RAFT_STORAGE', message })
})
