// The small records of the benchmarks that measure a state from `createStateMachine`, or need a large heap.
import { collectGarbage } from '../measure/garbage.js'

/** The number of records in each `Map` of a live heap, enough to measure its size. */
const RECORDS_PER_MAP = 50_000

/** Each record is two objects: itself and its tags. */
export function createUsers(recordCount: number): Map<string, object> {
  const users = new Map<string, object>()
  for (let at = 0; at < recordCount; at += 1) {
    users.set(`user-${at}`, { email: `user-${at}@example.com`, balance: at * 1.5, tags: ['a', 'b'] })
  }
  return users
}

/** Resolves with records that take about `mebibytes` of the heap, like the data of an application. */
export async function createLiveHeap(mebibytes: number): Promise<readonly object[]> {
  await collectGarbage()
  const beforeBytes = process.memoryUsage().heapUsed
  const maps: object[] = []
  for (let mapCount = 1; maps.length < mapCount;) {
    while (maps.length < mapCount) maps.push(createUsers(RECORDS_PER_MAP))
    await collectGarbage()
    // The first estimate is too low, because V8's caches grow with the first records.
    const bytesPerMap = (process.memoryUsage().heapUsed - beforeBytes) / maps.length
    mapCount = Math.round((mebibytes * 2 ** 20) / bytesPerMap)
  }
  return maps
}
