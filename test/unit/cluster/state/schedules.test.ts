// Schedules of `cluster.queue`: fixed intervals, and custom rules that only the processes can evaluate.
import { beforeEach, expect, it } from 'vitest'
import { QueueReplica } from './queue-replica.js'
import { bytes, STARTED } from './state-replica.js'

const YES = { type: 'yes' }
const NO = { type: 'no' }

let q: QueueReplica
beforeEach(() => void (q = new QueueReplica()))

const declare = (more: object = {}, process = 1) => q.do('schedule', { name: 's', data: bytes(1), ...more }, process)
const schedule = () => q.table.schedules.get('s')!
const answer = (dueAt?: number, question = schedule().question) => q.do('date', { name: 's', question, dueAt })
const dueIn = () => q.state.nextDue()! - STARTED
const ids = () => [...q.table.jobs.keys()]

it('an interval schedule adds one job per interval, and a single job for several missed intervals', () => {
  q.room(9)
  declare({ everyMs: 100, priority: 3 })
  q.advance(99)
  expect([ids(), dueIn()]).toEqual([[], 100])
  q.advance(1)
  q.advance(350)
  expect([ids(), dueIn(), q.get(ids()[0]!)?.priority]).toEqual([[`s@${STARTED + 100}`, `s@${STARTED + 200}`], 500, 3])
})

it('a queue schedule adds no new job while its previous job is waiting or awaiting a retry, even if the schedule is set again', () => {
  declare({ everyMs: 100 })
  q.advance(100)
  declare({ everyMs: 100 })
  q.advance(100)
  q.room(1)
  q.end(ids()[0]!, 'failed')
  q.advance(100)
  expect([ids(), dueIn()]).toEqual([[`s@${STARTED + 100}`], 400])
})

it('redeclaring an interval schedule does not postpone its next run', () => {
  declare({ everyMs: 100 })
  q.advance(60)
  declare({ everyMs: 80 })
  expect([dueIn(), schedule().knownTo]).toEqual([80, []])
})

it('queue schedules that are due add their jobs in order of due time, with ties broken by the order of declaration', () => {
  for (const [name, everyMs] of [
    ['c', 20],
    ['b', 10],
    ['a', 10],
  ]) {
    declare({ name, everyMs })
  }
  q.put('job', { inMs: 30 })
  expect(dueIn()).toBe(10)
  q.advance(20)
  expect(ids().map((id) => id[0])).toEqual(['j', 'b', 'a', 'c'])
})

it('a queue schedule with a custom next-date function asks a process for each due date, and ignores outdated and duplicate answers', () => {
  const undated = q.listen('undated')
  declare()
  expect([q.state.nextDue(), answer(STARTED + 9, 1), answer(STARTED + 50), answer(STARTED + 9)]).toEqual([
    null,
    NO,
    YES,
    NO,
  ])
  q.advance(70)
  expect(undated.map(([{ after }]) => after - STARTED)).toEqual([0, 70])
  answer(STARTED)
  expect([ids(), dueIn()]).toEqual([[`s@${STARTED + 50}`], 71])
})

it('setting a schedule with a custom next-date function again recomputes the due date from now, unless a computation is already pending', () => {
  declare()
  q.advance(10)
  declare()
  expect(schedule().after).toBe(STARTED)
  answer(STARTED + 50)
  declare()
  expect(schedule()).toMatchObject({ after: STARTED + 10, dueAt: 0 })
})

it('a queue schedule tracks the live processes that have its custom next-date function, listing first the process that set the schedule last', () => {
  const knows = (process: number) => q.do('knows', { name: 's' }, process)
  q.hello('c')
  for (const process of [1, 2, 1]) declare({}, process)
  expect([knows(2), knows(3), schedule().knownTo]).toEqual([NO, YES, [1, 2, 3]])
  const undated = q.listen('undated')
  q.kill(q.hello('d').process)
  q.kill(1)
  expect(undated.map(([{ knownTo }]) => knownTo)).toEqual([[2, 3]])
  declare({ everyMs: 5 }, 2)
  expect(knows(2)).toEqual(NO)
})

it("the 'unruled' event signals that a schedule's next-date function is obsolete: the schedule was removed, ran out of dates or got a fixed interval", () => {
  const unruled = q.listen('unruled')
  for (const everyMs of [5, 6, undefined, undefined]) declare({ everyMs })
  expect(unruled).toHaveLength(0)
  declare({ everyMs: 5 })
  declare()
  expect([answer(undefined), q.table]).toEqual([YES, undefined])
  declare()
  expect([q.do('unschedule', { name: 's' }), q.table, unruled.length]).toEqual([YES, undefined, 3])
})
