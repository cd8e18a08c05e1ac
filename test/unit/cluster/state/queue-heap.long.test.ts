// Compares the queues' memory estimate with the heap that they really take.
import { expect, it } from 'vitest'
import { collectGarbageNow } from '../../../support/live-buffers.js'
import { QueueReplica } from './queue-replica.js'
import { bytes } from './state-replica.js'

/** The number of jobs to measure: just above a power of two, where a Map has the most unused capacity. */
const JOBS = 17_000

function usedHeap(): number {
  collectGarbageNow()
  collectGarbageNow()
  return process.memoryUsage().heapUsed
}

/**
 * Keeps earlier replicas reachable, because garbage-collecting one during a later measurement would distort that
 * measurement.
 */
const measured: QueueReplica[] = []

const failure = (error: string, stack: string) => ({ how: 'failed', isFinal: true, error, stack })

it.each<[string, (at: number) => object, ((at: number) => object)?]>([
  ['short waiting', () => ({})],
  ['long waiting', () => ({ data: bytes(250) })],
  ['delayed', () => ({ inMs: 1e7 })],
  ['grouped', (at) => ({ group: `customer-${at}` })],
  ['two-byte', (at) => ({ id: `${'ж'.repeat(200)}${at}` })],
  ['done', () => ({}), () => ({ how: 'done', result: bytes(30) })],
  ['failed', () => ({}), (at) => failure(`no ${at}`, `${'s'.repeat(900)}${at}`)],
  ['two-byte failed', () => ({}), (at) => failure(`ж ${at}`, `ж${'s'.repeat(900)}${at}`)],
])('the measured heap of %s jobs is between 0.5 and 1.1 times their estimated memory', (_, optionsOf, endOf) => {
  const q = new QueueReplica()
  measured.push(q)
  if (endOf !== undefined) q.room(1)
  const before = usedHeap()
  for (let at = 0; at < JOBS; at++) {
    const { id } = q.put(undefined, optionsOf(at))
    if (endOf !== undefined) q.do('finish', { id, token: q.get(id)?.run?.token, ...endOf(at) })
  }
  const ratio = (usedHeap() - before) / q.state.heapBytes
  expect(ratio).toBeGreaterThan(0.5)
  expect(ratio).toBeLessThan(1.1)
})
