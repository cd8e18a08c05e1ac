// The schedules of `cluster.queue`: by interval, and by a rule that only processes know.
import { beforeEach, expect, it } from 'vitest'
import { QueueSubject } from './queue-subject.js'
import { bytes, STARTED } from './subject.js'

const [YES, NO] = [{ type: 'yes' }, { type: 'no' }]

let q: QueueSubject
beforeEach(() => void (q = new QueueSubject()))

const declare = (more: object = {}, process = 1) => q.do('schedule', { name: 's', data: bytes(1), ...more }, process)
const schedule = () => q.table.schedules.get('s')!
const answer = (dueAt?: number, question = schedule().question) => q.do('date', { name: 's', question, dueAt })
const dueIn = () => q.state.nextDue()! - STARTED
const ids = () => [...q.table.jobs.keys()]

it('adds a job at each interval, and one for all intervals that were missed', () => {
  q.room(9)
  declare({ everyMs: 100, priority: 3 })
  q.pass(99)
  expect([ids(), dueIn()]).toEqual([[], 100])
  q.pass(1)
  q.pass(350)
  expect([ids(), dueIn(), q.get(ids()[0]!)?.priority]).toEqual([[`s@${STARTED + 100}`, `s@${STARTED + 200}`], 500, 3])
})

it('leaves a run out while the last one waits, also for its retry and after a new declaration', () => {
  declare({ everyMs: 100 })
  q.pass(100)
  declare({ everyMs: 100 })
  q.pass(100)
  q.room(1)
  q.end(ids()[0]!, 'failed')
  q.pass(100)
  expect([ids(), dueIn()]).toEqual([[`s@${STARTED + 100}`], 400])
})

it('does not put a run off when an interval is declared again', () => {
  declare({ everyMs: 100 })
  q.pass(60)
  declare({ everyMs: 80 })
  expect([dueIn(), schedule().knownTo]).toEqual([80, []])
})

it('takes schedules by date, then in the order in which they were declared', () => {
  for (const [name, everyMs] of [
    ['c', 20],
    ['b', 10],
    ['a', 10],
  ])
    declare({ name, everyMs })
  q.put('job', { inMs: 30 })
  expect(dueIn()).toBe(10)
  q.pass(20)
  expect(ids().map((id) => id[0])).toEqual(['j', 'b', 'a', 'c'])
})

it('asks for each date of a rule, and takes only the first answer to the latest question', () => {
  const undated = q.listen('undated')
  declare()
  expect([q.state.nextDue(), answer(STARTED + 9, 1), answer(STARTED + 50), answer(STARTED + 9)]).toEqual([
    null,
    NO,
    YES,
    NO,
  ])
  q.pass(70)
  expect(undated.map(([{ after }]) => after - STARTED)).toEqual([0, 70])
  answer(STARTED)
  expect([ids(), dueIn()]).toEqual([[`s@${STARTED + 50}`], 71])
})

it('asks again from now on when a rule is declared again, unless its date was still open', () => {
  declare()
  q.pass(10)
  declare()
  expect(schedule().after).toBe(STARTED)
  answer(STARTED + 50)
  declare()
  expect(schedule()).toMatchObject({ after: STARTED + 10, dueAt: 0 })
})

it('lists the living processes that know a rule, the last to declare it first', () => {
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

it('reports when a rule ends: by an interval, by having no next date, or on request', () => {
  const unruled = q.listen('unruled')
  for (const everyMs of [5, 6, undefined, undefined]) declare({ everyMs })
  expect(unruled).toHaveLength(0)
  declare({ everyMs: 5 })
  declare()
  expect([answer(undefined), q.table]).toEqual([YES, undefined])
  declare()
  expect([q.do('unschedule', { name: 's' }), q.table, unruled.length]).toEqual([YES, undefined, 3])
})
