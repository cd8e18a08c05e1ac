// BullMQ flows: how a parent tracks its children, when it becomes ready, and what is removed along with a job.
import { beforeEach, expect, it } from 'vitest'
import type { Parent } from '../../../../../src/cluster/state/bullmq/commands.js'
import { BULL_LIMITS } from '../../../../../src/cluster/state/bullmq/limits.js'
import { jobOf } from '../../../bullmq/replica.js'
import { STARTED, withLimits } from '../state-replica.js'
import { BullReplica, childOf, refused } from './bull-replica.js'

let q: BullReplica
beforeEach(() => void (q = new BullReplica()))

/** Creates a parent `p` that waits for its active children `a` and `b`. */
function flow(onFailure: Parent['onFailure'] = 'waits', parent: object = {}): void {
  q.put('p', { hasChildren: true, ...parent })
  for (const id of ['a', 'b']) q.begin(id, childOf('p', onFailure))
}
const stageOf = (id: string, queue = 'q') => q.job(id, queue)?.stage
const remove = (id: string, withChildren = false) => q.do('remove', { id, withChildren })
const left = () => [...q.table.jobs.keys()].join()
const drop = (...ids: string[]) => q.do('drop', { ids, places: ids.map((id) => q.job(id)?.place ?? 0) })

it('a parent moves to the front of the queue when its last child completes', () => {
  flow()
  q.put('other')
  q.complete('a')
  expect([stageOf('p'), q.family('p')]).toEqual(['waiting-children', ['unprocessed b=', 'processed a=result']])
  expect(q.eventsOf(() => q.complete('b'))[0]).toBe('waiting p prev=waiting-children')
  expect(q.ids('wait')).toBe('p,other')
})

it.each([
  [{ delay: 5 }, 'delayed', 'p'],
  [{ priority: 1 }, 'prioritized', 'other,p'],
] as const)('a parent job is queued according to its option %j once its children complete', (options, stage, ids) => {
  flow('waits', options)
  q.put('other', { priority: 1 })
  for (const id of ['a', 'b']) q.complete(id)
  expect(q.ids(stage)).toBe(ids)
})

it.each([
  ['waits', 'waiting-children', 'waiting-children', ['unprocessed a=', 'unprocessed b='], ''],
  ['fails', 'wait', 'wait', ['failed a=', 'failed b='], 'child q:b failed'],
  ['continues', 'wait', 'wait', ['ignored a=why', 'ignored b=why'], ''],
  ['ignores', 'waiting-children', 'wait', ['ignored a=why', 'ignored b=why'], ''],
  ['forgets', 'waiting-children', 'wait', [], ''],
] as const)(
  "with the child failure policy '%s', a BullMQ parent job is in state %s after one of its two children fails, and in state %s after both fail",
  (onFailure, first, second, family, doom) => {
    flow(onFailure)
    const stages = ['a', 'b'].map((id) => q.fail(id) || stageOf('p'))
    expect([stages, q.family('p'), q.job('p')?.doom]).toEqual([[first, second], family, doom])
    expect([q.table.families.has('p'), q.events().filter((event) => event.startsWith('waiting p')).length]).toEqual([
      family.length > 0,
      Number(second === 'wait'),
    ])
  },
)

it.each([
  ['waits for children', () => q.put('p', { hasChildren: true }), 'wait', true],
  ['is delayed', () => q.put('p', { delay: 9 }), 'wait', true],
  ['runs', () => q.begin('p'), 'active', true],
  ['has failed', () => [q.begin('p'), q.fail('p')], 'failed', false],
])(
  'a BullMQ child job that is set to fail its parent marks the parent for failure unless the parent has already failed (case: the parent %s)',
  (_, prepare, stage, isDoomed) => {
    prepare()
    q.begin('a', childOf('p', 'fails'))
    q.fail('a')
    expect(q.job('p')).toMatchObject({ stage, doom: isDoomed ? 'child q:a failed' : '', delay: 0 })
  },
)

it('a parent cannot complete while it has unfinished or failed children', () => {
  q.begin('p')
  q.begin('a', childOf('p', 'fails'))
  expect(q.complete('p')).toEqual(refused('openChildren'))
  q.fail('a')
  expect([q.complete('p'), q.do('await', { id: 'p' }), q.fail('p')]).toEqual([
    refused('failedChildren'),
    refused('failedChildren'),
    0,
  ])
})

it('the `await` command moves an active job to waiting-children only if any child, or the specified child, is unfinished', () => {
  const wait = (child?: string) => q.do('await', { id: 'p', child })
  q.begin('p')
  expect(wait()).toBe(0)
  q.begin('a', childOf('p'))
  q.complete('a')
  expect([wait(), stageOf('p')]).toEqual([0, 'active'])
  q.put('b', childOf('p'))
  expect(wait('q:a')).toBe(0)
  expect(q.eventsOf(() => expect(wait('q:b')).toBe(1))).toEqual(['waiting-children p prev=active'])
  expect(wait()).toEqual(refused('otherStage'))
})

it('at the queue size limit, a child job cannot complete with a result, but can fail without passing its reason to the parent', () => {
  flow('ignores')
  q.begin('alone')
  withLimits(BULL_LIMITS, { openSizeWithResults: q.store.open.size + 2 }, () => {
    expect([q.complete('a', { value: '333' }), q.complete('a', { value: '22' })]).toEqual([refused('openSize'), 0])
    expect([q.complete('alone', { value: 'x'.repeat(99) }), q.fail('b', { value: 'x'.repeat(99) })]).toEqual([0, 0])
    expect(q.put('alone', childOf('p'))).toEqual(refused('openSize'))
  })
  expect(q.family('p')).toEqual(['processed a=22', 'ignored b='])
})

it('adding an existing BullMQ job again with a parent attaches the job to that parent, unless the job already has a different parent', () => {
  for (const id of ['p', 'other']) q.put(id, { hasChildren: true })
  q.put('a')
  expect([q.put('a', childOf('none')), q.put('a', childOf('p')), q.put('a', childOf('p'))]).toEqual([
    refused('noParent'),
    null,
    null,
  ])
  expect([q.put('a', childOf('other')), q.family('p')]).toEqual([refused('otherParent'), ['unprocessed a=']])
  remove('p')
  expect([q.put('a', childOf('other')), q.job('a')?.parent?.id]).toEqual([null, 'other'])
})

it.each([
  ['no other child', [], 'wait'],
  ['an open child after it', ['new'], 'waiting-children'],
  ['a child that is refused', ['a'], 'waiting-children'],
])(
  'a new BullMQ parent job whose children are an already completed job and %s (%j) ends up in the %s state',
  (_, others, stage) => {
    flow()
    q.begin('done')
    q.complete('done')
    const children = ['done', ...others].map((id) => jobOf({ id, ...childOf('second') }))
    q.do('add', { jobs: [jobOf({ id: 'second', hasChildren: true }), ...children] })
    expect([stageOf('second'), q.family('second').at(-1)]).toEqual([stage, 'processed done=result'])
  },
)

it('a parent job waits again for a finished child that is retried, unless the child was detached from it on failure', () => {
  flow('forgets')
  q.put('c', childOf('p'))
  q.complete('a')
  q.fail('b')
  for (const stage of ['completed', 'failed']) q.do('reviveAll', { stage, until: STARTED })
  q.take()
  q.take()
  q.take()
  q.complete('b')
  expect(q.family('p')).toEqual(['unprocessed c=', 'unprocessed a='])
})

it('detaching the last unfinished child from a BullMQ parent job makes the parent ready to run', () => {
  const detach = (id: string) => q.do('detach', { id })
  flow()
  q.put('other')
  q.complete('a')
  expect(['none', 'other', 'a'].map(detach)).toEqual([refused('noJob'), refused('noParent'), 0])
  expect(q.eventsOf(() => expect(detach('b')).toBe(1))).toEqual(['waiting p prev=waiting-children'])
  expect([q.job('b')?.parent, q.ids('wait')]).toEqual([null, 'p,other'])
})

it('removing a BullMQ job with its descendants deletes the children first, and is refused if a worker holds the lock on any of the jobs', () => {
  flow()
  q.complete('a')
  expect([remove('none'), remove('b'), remove('p', true), left()]).toEqual([1, 0, 0, 'p,a,b'])
  q.do('unlock', { id: 'b', run: q.runOf('b') })
  const events = q.eventsOf(() => expect(remove('p', true)).toBe(1)).filter((event) => event.startsWith('removed'))
  expect([events, left()]).toEqual([['removed a prev=completed', 'removed b prev=active', 'removed p prev=wait'], ''])
})

it('a parent can be removed without its active children, which then finish normally', () => {
  flow('fails')
  expect([remove('p'), q.complete('a'), q.fail('b'), left(), q.table.families.size]).toEqual([1, 0, 0, 'a,b', 0])
})

it("the `prune` command removes a job's pending descendants, but keeps active, completed and failed ones", () => {
  flow()
  q.fail('b')
  q.begin('done', childOf('p'))
  q.complete('done')
  for (const [id, parent] of [
    ['open', 'p'],
    ['below', 'open'],
    ['kept', 'a'],
  ]) {
    q.put(id, childOf(parent!))
  }
  expect([q.do('prune', { id: 'none' }), q.do('prune', { id: 'p' }), left()]).toEqual([0, 2, 'p,a,b,done,kept'])
})

it('BullMQ bulk removal deletes only the listed jobs that have not moved since they were listed, and reports which jobs it skipped', () => {
  q.begin('runs')
  for (const id of ['moved', 'a']) q.put(id)
  const places = ['runs', 'a', 'a', 'a'].map((id) => q.job(id)?.place)
  expect([q.do('drop', { ids: ['runs', 'moved', 'a', 'none'], places }), left()]).toEqual([[0, 1, 3], 'runs,moved'])
})

it("removing a BullMQ parent job's last unfinished child also removes the parent, but makes a parent in another queue ready to run instead", () => {
  q.put('waits', { queue: 'r' })
  q.put('top', { queue: 'r', hasChildren: true })
  q.put('p', { hasChildren: true, ...childOf('top', 'waits', 'r') })
  for (const id of ['a', 'b']) q.put(id, childOf('p'))
  expect([drop('a'), left(), drop('b'), left()]).toEqual([[], 'p,b', [], ''])
  expect(q.store.tables.get('r')?.next?.id).toBe('top')
})

it('obliterating a BullMQ queue requires the queue to be paused, and requires the force option if jobs are active', () => {
  const obliterate = (isForced: boolean) => q.do('obliterate', { isForced })
  q.begin('a')
  q.do('rest', { client: 1, runs: [], closes: true })
  expect(obliterate(true)).toEqual(refused('notPaused'))
  q.do('pause', { isPaused: true })
  expect([obliterate(false), obliterate(true), q.table, q.events()]).toEqual([refused('hasActive'), 0, undefined, []])
})

it('obliterating a BullMQ queue removes its jobs, schedulers and deduplication keys in that order, in bounded batches', () => {
  const deduplication = { ttlMs: 99, extends: false, replaces: false, reschedules: false, keepsLast: false }
  for (const id of ['a', 'b']) {
    q.begin(id, { deduplication: { ...deduplication, id } })
    q.complete(id, { keepCount: 0 })
    q.do('schedule', {
      id,
      name: '',
      data: '',
      opts: '',
      shown: '',
      everyMs: 0,
      dueAt: STARTED + 9,
      offsetMs: 0,
      startAt: 0,
    })
  }
  q.do('pause', { isPaused: true })
  withLimits(BULL_LIMITS, { atOnce: 1 }, () => {
    const step = () =>
      [q.do('obliterate', { isForced: false }), q.table.jobs.size, q.table.schedulers.size, q.table.keys.size].join('')
    expect(Array.from({ length: 6 }, step)).toEqual(['1122', '1022', '1012', '1002', '1001', '0000'])
  })
})

it('a failing child does not fail a parent that no longer waits for it', () => {
  flow('fails')
  q.fail('a')
  remove('p')
  q.put('p', { hasChildren: true })
  q.fail('b')
  expect([q.job('p')?.doom, q.family('p')]).toEqual(['', []])
})

it.each([3, 4])("a batch dispatches in a parent's queue right after its child's, under state version %i", (version) => {
  q = new BullReplica(version)
  q.put('p', { hasChildren: true })
  q.open(2, { queue: 'r' })
  q.take({ room: 1 })
  q.take({ queue: 'r', client: 2, room: 1 })
  q.do('add', {
    jobs: [jobOf({ queue: 'c', ...childOf('p') }), jobOf({ queue: 'r', id: 'second' }), jobOf({ id: 'first' })],
  })
  expect(q.job('second', 'r')!.run!.number).toBeGreaterThan(q.runOf('first'))
})
