// The two names of a snapshot file, on a real directory: after Jest, release 0.1, a copy or a crash has changed them.
import fs, { copyFileSync, existsSync, readdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { snapshotChecks } from '../../../src/base/snapshot-checks.js'
import { FileSnapshotStore } from '../../../src/stores/files/index.js'
import { snapshotPaths } from '../../../src/stores/files/snapshot-names.js'
import { collect, contentOf, metaAt, writeAll } from '../../../src/testing/suites/snapshot-fixture.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { withoutFileThreads } from '../../support/without-file-threads.js'

const CONTENT = contentOf(100, 1)
const SUFFIXES = ['snapshot', 'snap'] as const

async function storeWithSnapshot() {
  const directory = tempDirectory('helios-names-')
  const store = new FileSnapshotStore({ directory })
  onTestFinished(() => store.close())
  const commit = async (index: number) => {
    const sink = await store.create(metaAt(index))
    await writeAll(sink, CONTENT)
    return await sink.commit()
  }
  const pathsOf = (index: number, sequence: number) => snapshotPaths(directory, { index, sequence })
  const stored = await commit(5)
  const [snapshot, snap] = pathsOf(5, 1)
  return {
    directory,
    store,
    commit,
    pathsOf,
    paths: { snapshot, snap },
    check: snapshotChecks.get(stored.meta)!,
    read: async () => await collect((await store.latest())!.read()),
    /** The index and suffix of each file. */
    names: () =>
      readdirSync(directory)
        .sort()
        .map((name) => name.replace(/snapshot-0*(\d+)-\d+/, '$1')),
  }
}

function failCalls(name: 'link' | 'stat', code: string) {
  withoutFileThreads()
  const fail = (...values: unknown[]) =>
    (values.at(-1) as (error: Error) => void)(Object.assign(new Error(code), { code }))
  const spy = vi.spyOn(fs, name).mockImplementation(fail as never)
  onTestFinished(() => spy.mockRestore())
  return spy
}

test('a committed snapshot is one file with two names', async () => {
  const { paths, names } = await storeWithSnapshot()
  expect(names()).toEqual(['5.snap', '5.snapshot'])
  expect([statSync(paths.snapshot).nlink, statSync(paths.snap).nlink]).toEqual([2, 2])
})

test.each(SUFFIXES)('a snapshot whose .%s name is deleted stays readable, and a check restores it', async (suffix) => {
  const { paths, check, read, names } = await storeWithSnapshot()
  rmSync(paths[suffix])
  expect(await read()).toEqual(CONTENT)
  expect(await check()).toEqual({})
  expect(names()).toEqual(['5.snap', '5.snapshot'])
})

test.each(SUFFIXES)('a store restores a missing .%s name when it closes and when it opens', async (suffix) => {
  const { store, paths } = await storeWithSnapshot()
  rmSync(paths[suffix])
  await store.close()
  rmSync(paths[suffix])
  await store.latest()
  expect(statSync(paths[suffix]).nlink).toBe(2)
})

test('a read-only store reads a lone .snap file, and adds no name', async () => {
  const { directory, store, paths, names } = await storeWithSnapshot()
  await store.close()
  rmSync(paths.snapshot)
  const reader = new FileSnapshotStore({ directory }, { guard: (write) => write(), isReadOnly: true })
  expect(await collect((await reader.latest())!.read())).toEqual(CONTENT)
  await reader.close()
  expect(names()).toEqual(['5.snap'])
})

test('a new snapshot has its .snap name before the previous one loses its own', async () => {
  const { commit, pathsOf } = await storeWithSnapshot()
  withoutFileThreads()
  const { unlink } = fs
  const wasLinked: boolean[] = []
  const spy = vi.spyOn(fs, 'unlink').mockImplementation((path, done) => {
    wasLinked.push(existsSync(pathsOf(9, 2)[1]))
    unlink(path, done)
  })
  onTestFinished(() => spy.mockRestore())
  await commit(9)
  expect(wasLinked).toEqual([true, true])
})

test('a newer .snap file from release 0.1 wins over the .snapshot file that it left behind', async () => {
  const { directory, store, commit, paths, pathsOf, names } = await storeWithSnapshot()
  copyFileSync(paths.snapshot, `${directory}/kept`)
  await commit(9)
  await store.close()
  fs.renameSync(`${directory}/kept`, paths.snapshot)
  rmSync(pathsOf(9, 2)[0])

  expect((await store.latest())!.meta.lastIncludedIndex).toBe(9)
  expect(names()).toEqual(['5.snapshot', '9.snap', '9.snapshot'])
  await commit(12)
  expect(names()).toEqual(['12.snap', '12.snapshot'])
})

test('two copies of a snapshot are both kept until the next one, even if the first is damaged', async () => {
  const { store, commit, paths, read, names } = await storeWithSnapshot()
  await store.close()
  rmSync(paths.snapshot)
  writeFileSync(paths.snapshot, 'damaged')
  await expect(read()).rejects.toThrow(`${basename(paths.snapshot)}' is damaged`)
  await store.close()
  rmSync(paths.snapshot)
  expect(await read()).toEqual(CONTENT)
  await commit(9)
  expect(names()).toEqual(['9.snap', '9.snapshot'])
})

test.each(['EPERM', 'ENOSPC', 'ENOENT'])(
  'a commit succeeds if its link fails with %s, and checks report that until a link succeeds',
  async (code) => {
    const { commit, names } = await storeWithSnapshot()
    const link = failCalls('link', code)
    const check = snapshotChecks.get((await commit(9)).meta)!
    expect([await check(), names()]).toEqual([{ linkProblem: code }, ['9.snapshot']])
    link.mockRestore()
    expect([await check(), names()]).toEqual([{}, ['9.snap', '9.snapshot']])
  },
)

test('a check reports a snapshot that was truncated, or has lost both names', async () => {
  const { paths, check } = await storeWithSnapshot()
  truncateSync(paths.snap, statSync(paths.snap).size - 1)
  expect(await check()).toEqual({ lostPath: paths.snapshot })
  for (const path of Object.values(paths)) rmSync(path)
  expect(await check()).toEqual({ lostPath: paths.snapshot })
})

test.each(['EIO', 'ESTALE', 'EACCES'])('a check that fails with %s reports no loss', async (code) => {
  const { check } = await storeWithSnapshot()
  failCalls('stat', code)
  expect(await check()).toEqual({})
})

test('a check of a snapshot that the store has replaced reports no loss', async () => {
  const { commit, check, names } = await storeWithSnapshot()
  await commit(9)
  expect([await check(), names()]).toEqual([{}, ['9.snap', '9.snapshot']])
})
