// While other parts have filled the memory, each part keeps its guaranteed share, whichever entry makes it grow.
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
  it("a small queue runs its schedule and keeps its done jobs during other parts' entries", () => {
    fillWithMaps()
    const pressure = q.listen('pressure')
    q.room(1)
    q.put('a')
    q.end('a', 'done')
    q.do('schedule', { name: 's', everyMs: 100, data: bytes(1) })
    q.advance(100)
    expect([q.table.counts.done, q.table.counts.running, pressure]).toEqual([1, 1, []])
  })

  it("a full queue doesn't get the share of the part whose entry finds its schedule due", () => {
    q.do('schedule', { name: 's', everyMs: 100, data: bytes(1) })
    q.put('larger', { queue: 'other', data: bytes(MEMORY_BYTES) })
    q.limits = { memoryBytes: MEMORY_BYTES }
    q.now += 100
    expect(q.send('locks', { type: 'ask', lock: 'l', ticket: 1, waits: false }).type).toBe('held')
    expect(q.table.counts.waiting).toBe(0)
  })

  it('a write gets the shares of the maps and of the queues', () => {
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

  it("the events of past jobs don't use up the share of BullMQ", () => {
    fillWithMaps()
    for (let round = 0; round < 100; round++) {
      expect(q.ask({ type: 'add', jobs: [jobOf({ id: 'a' })] })).not.toHaveProperty('refused')
      q.ask({ type: 'remove', id: 'a', withChildren: false })
    }
    expect(q.store.eventHeap).toBeGreaterThan(MEMORY_BYTES / 32)
  })
})
