// Checks that no LevelDB snapshot stays open across two writes. In real LevelDB, that can trigger a compaction bug that
// brings back old values (google/leveldb#320).
import type { Database, Reader, Tables } from '../../../../dist/abstract-level/state/database.js'

/**
 * Wraps a database with the check. As in classic-level, `getMany` and iterators take an implicit snapshot unless the
 * caller passes a snapshot. The start of a compaction counts as a write.
 */
export function watchSnapshots(database: Database, fail: (problem: string) => void): Database {
  const { reader, tables } = database
  /** The open snapshots, each with the number of writes that had ended when it was taken. */
  const open = new Set<{ readonly writes: number }>()
  let writes = 0
  const take = (): (() => void) => {
    const snapshot = { writes }
    open.add(snapshot)
    return () => void open.delete(snapshot)
  }
  const untilClosed = <T extends { close(): Promise<void> }>(resource: T): T => {
    const release = take()
    const close = resource.close.bind(resource)
    resource.close = () => close().finally(release)
    return resource
  }
  const getMany = (keys: string[], options = {}): Promise<unknown> => reader.getMany(keys, options).finally(take())
  const checkFence = (): void => {
    if ([...open].some((snapshot) => snapshot.writes < writes)) fail('a LevelDB snapshot is open across two writes')
  }
  const startCompaction: Tables['startCompaction'] = (first, last) => {
    checkFence()
    return (tables as Tables).startCompaction(first, last).finally(() => (writes += 1))
  }
  return {
    ...(tables && { tables: { ...tables, startCompaction } }),
    reader: {
      getSync: reader.getSync.bind(reader),
      getMany: getMany as Reader['getMany'],
      snapshot: () => untilClosed(reader.snapshot()),
      iterator: (options) => (options.snapshot ? reader.iterator(options) : untilClosed(reader.iterator(options))),
    },
    write: async (operations) => {
      checkFence()
      await database.write(operations)
      writes += 1
    },
    close: () => database.close(),
    destroy: () => database.destroy(),
  }
}
