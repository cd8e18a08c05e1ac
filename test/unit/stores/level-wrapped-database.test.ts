// LevelLogStore over a database that the application has wrapped.
import { MemoryLevel } from 'memory-level'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type LevelDatabase, LevelLogStore } from '../../../src/stores/level/index.js'

test("an application's wrapper around a LevelLogStore's database sees the key of each entry that is read", async () => {
  const database = new MemoryLevel() as unknown as LevelDatabase
  const store = new LevelLogStore({ database })
  await store.open()
  onTestFinished(() => store.close())
  await store.write({ entries: [{ index: 1, term: 1, type: 'command', timestamp: 0, data: Uint8Array.of(7) }] })
  const keySizes: number[] = []
  const iterate = database.iterator.bind(database)
  vi.spyOn(database, 'iterator').mockImplementation((range) => {
    const iterator = iterate(range)
    return {
      close: () => iterator.close(),
      nextv: async (size) => {
        const records = await iterator.nextv(size)
        keySizes.push(...records.map(([key]) => key.byteLength))
        return records
      },
    }
  })
  expect(await store.read(1, 1, 1024)).toHaveLength(1)
  expect(keySizes).toEqual([9])
})
