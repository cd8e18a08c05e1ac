// Tests the BullMQ rules that state version 4 corrects. Old log entries must still replay under the rules of version 3.
import { describe, expect, it } from 'vitest'
import { STARTED } from '../state-replica.js'
import { BullReplica, childOf } from './bull-replica.js'

describe('trimming', () => {
  it.each([{ keepCount: 1 }, { keepMs: 50 }])(
    'removing a failed BullMQ child job through removeOnFail (%j) starts its parent under state version 4, but deletes the parent under version 3',
    (keep) => {
      const stages = [3, 4].map((version) => {
        const q = new BullReplica(version)
        q.put('grandparent', { hasChildren: true })
        q.put('parent', { hasChildren: true, priority: 2, ...childOf('grandparent') })
        for (const id of ['child', 'other']) {
          q.begin(id, id === 'child' ? childOf('parent') : {})
          q.fail(id, keep)
          q.advance(50)
        }
        return ['grandparent', 'parent', 'child'].map((id) => q.job(id)?.stage ?? 'gone')
      })
      expect(stages).toEqual([
        ['gone', 'gone', 'gone'],
        ['waiting-children', 'wait', 'gone'],
      ])
    },
  )

  it('a BullMQ parent job in another queue gets its waiting event when removeOnFail removes its failed child', () => {
    const q = new BullReplica(4)
    q.put('parent', { hasChildren: true })
    q.open(2, { queue: 'r' })
    q.events()
    for (const id of ['child', 'other']) {
      q.put(id, { queue: 'r', ...(id === 'child' && childOf('parent')) })
      q.take({ queue: 'r', client: 2 })
      q.fail(id, { queue: 'r', keepCount: 1 })
    }
    expect(q.events()).toEqual(['waiting parent prev=waiting-children'])
  })

  it("BullMQ's removeOnComplete with an age and a limit removes the newest of the expired jobs first, and then trims by count", () => {
    const q = new BullReplica(4)
    for (const id of 'abcd') {
      q.begin(id)
      q.complete(id)
      q.advance(10)
    }
    q.begin('e')
    q.complete('e', { keepMs: 15, keepLimit: 1, keepCount: 3 })
    expect(q.ids('completed')).toBe('b,d,e')
  })
})

describe('the global rate limit', () => {
  const limitedMs = (version: number, max: string): number => {
    const q = new BullReplica(version)
    q.open(2, { max: 1, durationMs: 200 })
    q.do('meta', {
      set: [
        ['max', max],
        ['duration', '60000'],
      ],
      unset: [],
    })
    for (const id of 'ab') q.put(id)
    q.take({ client: 2 })
    return q.take({ client: 2 })
  }

  it("a BullMQ queue's rate-limit window overrides the worker's under state version 4, but not under version 3", () => {
    expect([limitedMs(3, '1'), limitedMs(4, '1')]).toEqual([200, 60_000])
  })

  it('a BullMQ rate limit of 0 lets one job start per window under state version 4, and any number under version 3', () => {
    expect([limitedMs(3, '0'), limitedMs(4, '0')]).toEqual([0, 60_000])
  })
})

describe('declaring a scheduler again while its job is overdue', () => {
  const daily = {
    id: 's',
    name: 'n',
    data: '1',
    opts: '{}',
    shown: '{"tz":"UTC","pattern":"0 0 * * *"}',
    everyMs: 0,
    offsetMs: 0,
    startAt: 0,
  }

  it.each([
    ['keeps the run, with the new data', 4, {}, 5],
    [
      'keeps the run if only the options differ',
      4,
      { shown: '{"tz":"UTC","pattern":"0 0 * * *","opts":"{\\"tz\\":\\"a\\"}"}' },
      5,
    ],
    ['replaces the run if the pattern differs', 4, { shown: '{"tz":"UTC","pattern":"0 1 * * *"}' }, 900],
    ['replaces the run if the time zone differs', 4, { shown: '{"pattern":"0 0 * * *"}' }, 900],
    ['replaces the run if the start date is in the future', 4, { startAt: STARTED + 99 }, 900],
    ['replaces the run in version 3', 3, {}, 900],
  ])('redeclaring a BullMQ scheduler whose job is overdue %s', (_, version, changes, dueMs) => {
    const q = new BullReplica(version)
    q.do('schedule', { ...daily, dueAt: STARTED + 5 })
    q.advance(9)
    q.do('schedule', { ...daily, data: '2', dueAt: STARTED + 900, ...changes })
    expect([...q.table.jobs.values()]).toMatchObject([{ id: `repeat:s:${STARTED + dueMs}`, data: '2' }])
  })
})

it('a BullMQ deduplication key whose TTL is extended by a job with keepLastIfActive is deleted when its job ends under state version 4, but keeps its TTL under version 3', () => {
  const keys = [3, 4].map((version) => {
    const q = new BullReplica(version)
    const rule = { id: 'k', ttlMs: 99, extends: true, replaces: false, reschedules: false }
    for (const keepsLast of [false, true]) q.put(undefined, { deduplication: { ...rule, keepsLast } })
    q.take()
    q.complete('1')
    return q.table.keys.size
  })
  expect(keys).toEqual([1, 0])
})

it("a BullMQ scheduler's failed last job can be cleaned under state version 4, but not under version 3", () => {
  const kept = [3, 4].map((version) => {
    const q = new BullReplica(version)
    const texts = { id: 's', name: 'n', data: '1', opts: '{}', shown: '{}' }
    const [id] = q.do('schedule', { ...texts, everyMs: 9, dueAt: 0, offsetMs: 0, startAt: 0 })
    q.take()
    q.fail(id)
    return q.do('drop', { ids: [id], places: [q.job(id)!.place] })
  })
  expect(kept).toEqual([[0], []])
})

it("under state version 4, as on Redis, a BullMQ queue's job id counter increments when a duplicate job deferred by keepLastIfActive is finally added", () => {
  const ids = [3, 4].map((version) => {
    const q = new BullReplica(version)
    const deduplication = { id: 'k', ttlMs: 0, extends: false, replaces: false, reschedules: false, keepsLast: true }
    q.begin('a', { deduplication })
    q.put('b', { deduplication })
    q.complete('a')
    return q.put(undefined)
  })
  expect(ids).toEqual(['3', '4'])
})
