// The name of a snapshot file, on a real directory: as earlier releases left it, and after another program has changed it.
import fs, { linkSync, readdirSync, renameSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { snapshotChecks } from '../../../src/base/snapshot-checks.js'
import { FileSnapshotStore } from '../../../src/stores/files/index.js'
import { snapshotPaths } from '../../../src/stores/files/snapshot-names.js'
import { collect, contentOf, metaAt, writeAll } from '../../../src/testing/suites/snapshot-fixture.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { withoutFileThreads } from '../../support/without-file-threads.js'

const CONTENT = contentOf(100, 1)

async function storeWithSnapshot() {
  const directory = tempDirectory('helios-names-')
  const store = new FileSnapshotStore({ directory })
  onTestFinished(() => store.close())
  const commit = async (index: number) => {
    const sink = await store.create(metaAt(index))
    await writeAll(sink, CONTENT)
    return await sink.commit()
  }
  const stored = await commit(5)
  const [snapshot, snap] = snapshotPaths(directory, { index: 5, sequence: 1 })
  return {
    directory,
    store,
    commit,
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

function failCalls(name: 'rename' | 'stat', code: string) {
  withoutFileThreads()
  const fail = (...values: unknown[]) =>
    (values.at(-1) as (error: Error) => void)(Object.assign(new Error(code), { code }))
  const spy = vi.spyOn(fs, name).mockImplementation(fail as never)
  onTestFinished(() => spy.mockRestore())
  return spy
}

test('a committed snapshot is one file that ends in .snapshot', async () => {
  const { store, check, names } = await storeWithSnapshot()
  expect(await check()).toEqual({})
  await store.close()
  await store.latest()
  expect(names()).toEqual(['5.snapshot'])
})

test('a store renames a lone .snap file when it opens', async () => {
  const { store, paths, read, names } = await storeWithSnapshot()
  await store.close()
  renameSync(paths.snapshot, paths.snap)
  expect(await read()).toEqual(CONTENT)
  expect(names()).toEqual(['5.snapshot'])
})

test.each(['EROFS', 'ENOSPC'])('a lone .snap file opens although its rename fails with %s', async (code) => {
  const { store, paths, read, names } = await storeWithSnapshot()
  await store.close()
  renameSync(paths.snapshot, paths.snap)
  failCalls('rename', code)
  expect(await read()).toEqual(CONTENT)
  expect(await snapshotChecks.get((await store.latest())!.meta)!()).toEqual({})
  expect(names()).toEqual(['5.snap'])
})

test('a read-only store reads a lone .snap file, and leaves its name', async () => {
  const { directory, store, paths, names } = await storeWithSnapshot()
  await store.close()
  renameSync(paths.snapshot, paths.snap)
  const reader = new FileSnapshotStore({ directory }, { guard: (write) => write(), isReadOnly: true })
  expect(await collect((await reader.latest())!.read())).toEqual(CONTENT)
  await reader.close()
  expect(names()).toEqual(['5.snap'])
})

test('the next snapshot removes both names of a hard-linked one', async () => {
  const { store, commit, paths, read, names } = await storeWithSnapshot()
  await store.close()
  linkSync(paths.snapshot, paths.snap)
  expect(await read()).toEqual(CONTENT)
  await commit(9)
  expect(names()).toEqual(['9.snapshot'])
})

test('a hard-linked snapshot is not lost with its .snap name', async () => {
  const { paths, check, read } = await storeWithSnapshot()
  linkSync(paths.snapshot, paths.snap)
  rmSync(paths.snap)
  expect(await check()).toEqual({})
  expect(await read()).toEqual(CONTENT)
})

test('a snapshot that has only its .snap link left is readable, but reported as lost, because Jest would delete it', async () => {
  const { paths, check, read } = await storeWithSnapshot()
  linkSync(paths.snapshot, paths.snap)
  rmSync(paths.snapshot)
  expect(await read()).toEqual(CONTENT)
  expect(await check()).toEqual({ lostPath: paths.snapshot })
})

test('a newer .snap file wins over an older .snapshot file', async () => {
  const { directory, store, commit, paths, names } = await storeWithSnapshot()
  linkSync(paths.snapshot, `${directory}/kept`)
  await commit(9)
  await store.close()
  renameSync(`${directory}/kept`, paths.snapshot)
  renameSync(...snapshotPaths(directory, { index: 9, sequence: 2 }))

  expect((await store.latest())!.meta.lastIncludedIndex).toBe(9)
  await commit(12)
  expect(names()).toEqual(['12.snapshot'])
})

test('two copies of a snapshot are both kept until the next one, even if the first is damaged', async () => {
  const { store, commit, paths, read, names } = await storeWithSnapshot()
  await store.close()
  renameSync(paths.snapshot, paths.snap)
  writeFileSync(paths.snapshot, 'damaged')
  await expect(read()).rejects.toThrow(`${basename(paths.snapshot)}' is damaged`)
  await store.close()
  rmSync(paths.snapshot)
  expect(await read()).toEqual(CONTENT)
  await commit(9)
  expect(names()).toEqual(['9.snapshot'])
})

test('a check reports a snapshot that was truncated or deleted', async () => {
  const { paths, check } = await storeWithSnapshot()
  truncateSync(paths.snapshot, statSync(paths.snapshot).size - 1)
  expect(await check()).toEqual({ lostPath: paths.snapshot })
  rmSync(paths.snapshot)
  expect(await check()).toEqual({ lostPath: paths.snapshot })
})

test.each(['EIO', 'ESTALE', 'EACCES'])('a check that fails with %s reports no loss', async (code) => {
  const { check } = await storeWithSnapshot()
  failCalls('stat', code)
  expect(await check()).toEqual({})
})

test('a check reports no loss of a snapshot that the store replaces while the check runs', async () => {
  const { commit, check } = await storeWithSnapshot()
  withoutFileThreads()
  const { stat } = fs
  const replaced = Promise.withResolvers<void>()
  const delayed = (...values: Parameters<typeof stat>) => void replaced.promise.then(() => stat(...values))
  const spy = vi.spyOn(fs, 'stat').mockImplementationOnce(delayed as never)
  onTestFinished(() => spy.mockRestore())
  const status = check()
  await commit(9)
  replaced.resolve()
  expect([await status, await check()]).toEqual([{}, {}])
})
