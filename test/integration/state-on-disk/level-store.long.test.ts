// What the LevelStore of examples/state-on-disk promises beyond the contract: its folder, its views and its checksums.
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Level } from 'level'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { LevelStore } from '../../../examples/state-on-disk/src/level-store.js'
import { tempDirectory } from '../../support/temp-directory.js'

async function open(folder: string, values: Readonly<Record<string, string>> = {}) {
  const store = new LevelStore()
  const reportCorruption = vi.fn()
  onTestFinished(() => store.disk.close())
  const receipts = await store.disk.open({ folder, reportCorruption })
  const commit = (index: number, keepAfter = 0) =>
    store.disk.commit({ index, keepAfter, receipt: Uint8Array.of(index) })
  const put = (key: string, value: string) => store.put(key, Buffer.from(value))
  for (const [key, value] of Object.entries(values)) put(key, value)
  if (Object.keys(values).length > 0) await commit(1)
  const get = (key: string) => store.get(key)?.toString()
  return { store, reportCorruption, indexes: receipts.map(([index]) => index), commit, put, get }
}

/** A store that holds `old`, and has restored `new` without committing. */
async function restoredIn(folder: string) {
  const source = await open(tempDirectory(), { key: 'new' })
  const target = await open(folder, { key: 'old' })
  await target.store.restore(source.store.snapshot())
  return target
}

const namesIn = (folder: string) => readdirSync(folder).sort()

describe('LevelStore', () => {
  it('a start after an uncommitted restore finds the old state, and removes the new one', async () => {
    const folder = tempDirectory()
    await (await restoredIn(folder)).store.disk.close()
    expect(namesIn(folder)).toEqual(['0', '1'])

    expect((await open(folder)).get('key')).toBe('old')
    expect(namesIn(folder)).toEqual(['0'])
  })

  it('the commit after a restore removes the old database, and so does a start if a crash left it', async () => {
    const folder = tempDirectory()
    const { store, commit } = await restoredIn(folder)
    await commit(5)
    await store.disk.close()
    expect(namesIn(folder)).toEqual(['1', 'current'])
    cpSync(join(folder, '1'), join(folder, '0'), { recursive: true })

    expect((await open(folder)).get('key')).toBe('new')
    expect(namesIn(folder)).toEqual(['1', 'current'])
  })

  it('a start without the file that names the database reports corruption, and deletes nothing', async () => {
    const folder = tempDirectory()
    const { store, commit } = await restoredIn(folder)
    await commit(5)
    await store.disk.close()
    rmSync(join(folder, 'current'))

    await expect(open(folder)).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(namesIn(folder)).toEqual(['1'])
  })

  it.each([1, 3])(
    'a start notices that LevelDB has dropped commit %i from its journal, whose receipt is gone',
    async (lost) => {
      const folder = tempDirectory()
      const { store, put, commit } = await open(folder)
      for (const index of [1, 2, 3, 4, 5, 6]) {
        put(`key ${index}`, `value ${index}`.padEnd(40_000))
        await commit(index, index - 1)
      }
      await store.disk.close()
      const journal = join(folder, '0', namesIn(join(folder, '0')).find((name) => name.endsWith('.log')) ?? '')
      const bytes = readFileSync(journal)
      bytes[bytes.indexOf(`value ${lost}`)]! ^= 1
      writeFileSync(journal, bytes)

      await expect(open(folder)).rejects.toMatchObject({
        code: 'RAFT_CORRUPTION',
        message: expect.stringContaining('dropped'),
      })
    },
  )

  it("a start without LevelDB's file CURRENT reports corruption, and deletes nothing", async () => {
    const folder = tempDirectory()
    await (await open(folder, { key: 'old' })).store.disk.close()
    // The second start turns the journal into a table.
    await (await open(folder)).store.disk.close()
    rmSync(join(folder, '0', 'CURRENT'))
    const names = namesIn(join(folder, '0'))

    await expect(open(folder)).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(namesIn(join(folder, '0'))).toEqual(names)
  })

  it('a commit deletes the receipts up to keepAfter, also those from before a restart', async () => {
    const folder = tempDirectory()
    const first = await open(folder)
    for (const index of [1, 2, 3]) await first.commit(index)
    await first.store.disk.close()
    const second = await open(folder)
    await second.commit(10, 2)
    await second.store.disk.close()

    expect((await open(folder)).indexes).toEqual([3, 10])
  })

  it('a view shows committed, committing and buffered changes, and no later one', async () => {
    const { store, put, commit } = await open(tempDirectory(), { a: 'committed', gone: 'deleted' })
    put('b', 'committing')
    const committing = commit(2)
    put('c', 'buffered')
    store.delete('gone')

    const view = store.view()
    const keys = ['a', 'b', 'c', 'gone']
    for (const key of keys) put(key, 'later')
    await committing
    await commit(3)

    const values = await Promise.all(keys.map(async (key) => (await view.get(key))?.toString()))
    expect(values).toEqual(['committed', 'committing', 'buffered', undefined])
    await view.close()
  })

  it('a long key that is not ASCII is found after a short one was read', async () => {
    const key = '€'.repeat(100)
    const { get } = await open(tempDirectory(), { ab: 'short', [key]: 'long' })
    expect([get('ab'), get(key)]).toEqual(['short', 'long'])
  })

  it('a value that was changed on disk is reported when it is read, and enters no snapshot', async () => {
    const folder = tempDirectory()
    await (await open(folder, { key: '100' })).store.disk.close()
    const db = new Level(join(folder, '0'), { valueEncoding: 'hex' })
    await db.put('dkey', `${(await db.get('dkey')).slice(0, -2)}31`)
    await db.close()
    const { store, get, reportCorruption } = await open(folder)

    expect(() => get('key')).toThrow('fails its checksum')
    await expect(store.view().get('key')).rejects.toThrow('fails its checksum')
    expect(reportCorruption).toHaveBeenCalledTimes(2)
    await expect(store.snapshot().next()).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  })
})
