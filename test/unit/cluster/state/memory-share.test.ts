// Tests that each component of the cluster's state (maps, queues, locks and so on) keeps its guaranteed share of the
// memory after the others have filled the rest.
import { beforeEach, describe, expect, it } from 'vitest'
import { jobOf } from '../../bullmq/replica.js'
import { QueueReplica } from './queue-replica.js'
import { bytes } from './state-replica.js'

const MEMORY_BYTES = 640_000

let q: QueueReplica
beforeEach(() => {
  q = new QueueReplica(4)
})

const set = (key: string, size: number) => ({ type: 'set', map: 'm', key, value: bytes(size) })

function fillWithMaps(): void {
  q.send('maps', set('large', MEMORY_BYTES))
  q.limits = { memoryBytes: MEMORY_BYTES }
}

describe('the guaranteed share of the memory', () => {
  it('when maps have filled the memory, a small queue still runs its schedule and keeps its done jobs while other commands are applied', () => {
    fillWithMaps()
    const pressure = q.listen('pressure')
    q.room(1)
    q.put('a')
    q.end('a', 'done')
    q.do('schedule', { name: 's', everyMs: 100, data: bytes(1) })
    q.advance(100)
    expect([q.table.counts.done, q.table.counts.running, pressure]).toEqual([1, 1, []])
  })

  it("a scheduled run that falls due during a lock command is skipped if the memory is full, and doesn't use the locks' guaranteed memory share", () => {
    q.do('schedule', { name: 's', everyMs: 100, data: bytes(1) })
    q.put('larger', { queue: 'other', data: bytes(MEMORY_BYTES) })
    q.limits = { memoryBytes: MEMORY_BYTES }
    q.now += 100
    expect(q.send('locks', { type: 'ask', lock: 'l', ticket: 1, waits: false }).type).toBe('held')
    expect(q.table.counts.waiting).toBe(0)
  })

  it('when the memory is full, cluster.write can use the guaranteed memory shares of both the maps and the queues', () => {
    q.add({ data: 'x'.repeat(MEMORY_BYTES) })
    q.limits = { memoryBytes: MEMORY_BYTES }
    const write = (key: string, sizes: { value: number; data: number }) => {
      const jobs = [{ type: 'add', queue: 'q', data: bytes(sizes.data) }]
      return q.send('writes', { type: 'write', changes: [set(key, sizes.value)], jobs }).type
    }
    expect(write('a', { value: 10, data: 10 })).toBe('written')
    expect(write('b', { value: MEMORY_BYTES / 32, data: 10 })).toBe('mapsFull')
    expect(write('c', { value: 10, data: MEMORY_BYTES / 32 })).toBe('queuesFull')
    expect([[...q.state.parts.maps.table('m')!.entries.keys()], q.table.counts.waiting]).toEqual([['a'], 1])
  })

  it("the event history of past BullMQ jobs doesn't use up BullMQ's guaranteed share of the memory", () => {
    fillWithMaps()
    for (let round = 0; round < 100; round++) {
      expect(q.ask({ type: 'add', jobs: [jobOf({ id: 'a' })] })).not.toHaveProperty('refused')
      q.ask({ type: 'remove', id: 'a', withChildren: false })
    }
    expect(q.store.eventHeap).toBeGreaterThan(MEMORY_BYTES / 32)
  })
})
