// A node's log stays in the store it was created with, even if the default has changed since.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, it } from 'vitest'
import { storageFor, existingStorage } from '../../src/node/storage.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

let directory = ''
beforeEach(() => {
  directory = tempDirectory('atlas-store-')
})

async function begin(store: 'wal' | 'level'): Promise<void> {
  const { logStore } = await storageFor(directory, store, '--data-dir')
  await logStore.open()
  await logStore.write({ hardState: { currentTerm: 3, votedFor: 'node-1' } })
  await logStore.close()
}

describe('the store of a node', () => {
  it("a new data directory uses the 'wal' storage engine unless another engine is requested", async () => {
    expect(await storageFor(directory, null, '--data-dir')).toMatchObject({ store: 'wal', isFound: false })
    expect(await storageFor(directory, 'level', '--data-dir')).toMatchObject({ store: 'level', isFound: false })
    expect(readdirSync(directory)).toEqual([])
  })

  it.each(['wal', 'level'] as const)(
    'a log created with the %s storage engine reopens with that engine, and requesting a different engine fails',
    { tags: 'slow' },
    async (store) => {
      await begin(store)
      for (const storage of [
        await storageFor(directory, null, '--data-dir'),
        await existingStorage(directory, 'DIR'),
      ]) {
        expect(storage).toMatchObject({ store, isFound: true })
        expect((await storage.logStore.open()).hardState).toEqual({ currentTerm: 3, votedFor: 'node-1' })
        await storage.logStore.close()
      }
      const other = store === 'wal' ? 'level' : 'wal'
      await expect(storageFor(directory, other, '--data-dir')).rejects.toThrow(
        `holds a log in the store ${store}, but ${other} is asked for: leave --store`,
      )
    },
  )

  it('several nodes can create their shared parent directories concurrently', async () => {
    const nodes = Array.from({ length: 12 }, (_, i) => join(directory, 'data', 'cluster', `node-${i}`))
    await Promise.all(nodes.map((node) => storageFor(node, null, '--data-dir')))
    expect(readdirSync(join(directory, 'data', 'cluster'))).toHaveLength(nodes.length)
  })

  it("opening a node's existing storage fails if the directory has no Raft log, and does not create a log", async () => {
    await expect(existingStorage(directory, 'DIR')).rejects.toThrow(/\(DIR\): no node has a log there/)
    await expect(existingStorage(join(directory, 'none'), 'DIR')).rejects.toThrow(/there is no such file or directory/)
    expect(readdirSync(directory)).toEqual([])
  })
})
