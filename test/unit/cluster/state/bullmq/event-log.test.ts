// The BullMQ event log, which each node derives locally.
import { beforeEach, expect, it } from 'vitest'
import { EventLog, eventOf } from '../../../../../src/cluster/state/bullmq/event-log.js'
import { HEAP } from '../../../../../src/cluster/state/bullmq/heap.js'
import { BullReplica } from './bull-replica.js'

let q: BullReplica
beforeEach(() => void (q = new BullReplica()))

it('EventLog.after returns at most `count` events of one queue, starting after the given event number', () => {
  const log = new EventLog()
  for (let number = 1; number <= 20; number++) log.add(eventOf(number % 2 === 0 ? 'even' : 'odd', number, []), 4)
  const after = (number: number, count: number) => log.after('even', number, count).map((event) => event.number)
  expect([after(0, 9), after(14, 2), after(17, 9), after(20, 9)]).toEqual([[14, 16, 18, 20], [16, 18], [18, 20], []])
  log.trim('none', 1)
  expect([log.after('none', 0, 9), log.count('none'), log.count('odd')]).toEqual([[], 0, 4])
})

it('EventLog evicts the oldest events beyond 32 MiB, and does not count events that were trimmed', () => {
  const log = new EventLog()
  const fields = ['x'.repeat(2 ** 23 - HEAP.event)]
  const add = (queue: string, number: number) => log.add(eventOf(queue, number, fields), 9) ?? log.count('a')
  for (const [number, queue] of ['gone', 'a', 'a'].entries()) add(queue, number)
  log.trim('gone', 0)
  log.trim('a', 1)
  expect([add('a', 3), add('b', 4), add('b', 5), add('b', 6), add('b', 7)]).toEqual([2, 2, 2, 1, 0])
})

it('a queue keeps at least 100 events, unless it is trimmed explicitly', () => {
  q.do('meta', { set: [['opts.maxLenEvents', '5']], unset: [] })
  const numbers = Array.from({ length: 101 }, (_, at) => q.do('publish', { fields: [['at', `${at}`]] }))
  expect([q.store.events.count('q'), q.store.events.after('q', numbers[99], 9)[0]?.fields]).toEqual([
    100,
    ['at', '100'],
  ])
  expect([q.do('trim', { keep: 2 }), q.events()]).toEqual([0, ['at=99', 'at=100']])
})

it("after a snapshot restore, BullMQ 'completed' and 'failed' events are rebuilt for jobs that finished after a given event", async () => {
  for (const id of ['known', 'a', 'b', 'c']) q.begin(id)
  q.complete('known')
  q.complete('a')
  q.fail('b')
  q.complete('c')
  await q.restart()
  const told = q.listen('bullmq')
  q.store.rebuildFinishEvents(q.job('known')!.place)
  q.advance(1)
  const completed = (id: string) => `completed ${id} returnvalue=result prev=active`
  expect([q.events(), told]).toEqual([[completed('a'), 'failed b failedReason=why prev=active', completed('c')], []])
})
