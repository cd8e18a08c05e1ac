// Limits of the BullMQ queues, and commands that are rejected before they reach the log.
import { beforeEach, describe, expect, it } from 'vitest'
import { ClusterState } from '../../../src/cluster/state/cluster-state.js'
import { BULL_LIMITS } from '../../../src/cluster/state/bullmq/limits.js'
import { jobOf, OPEN_CLIENT, Replica } from './replica.js'

const MIB = 'x'.repeat(2 ** 20)
const SCHEDULE = {
  type: 'schedule',
  name: '',
  data: '',
  opts: '',
  shown: '',
  dueAt: 0,
  offsetMs: 0,
  startAt: 0,
} as const
const done = { type: 'finish', stage: 'completed', attempts: 1 } as const

let replica: Replica
beforeEach(() => void (replica = new Replica()))

/** Fills the queues to exactly the `openSize` limit. */
function fill(): void {
  const full = { queue: 'full', name: '', opts: '' }
  while (replica.add({ ...full, data: MIB }).refused === undefined);
  replica.add({ ...full, id: 'x', data: MIB.slice(0, BULL_LIMITS.openSize - replica.store.open.size - 1) })
  expect(replica.store.open.size).toBe(BULL_LIMITS.openSize)
}

function take(): void {
  replica.ask({ ...OPEN_CLIENT, client: 1 })
  replica.ask({ type: 'take', client: 1 })
}

describe('full queues', () => {
  it('at the BullMQ storage limit, every command that would store more data is rejected, and a multi-job add stores none of its jobs', () => {
    replica.add({ id: 'a' })
    fill()
    const digest = replica.state.digest()
    const answers = [
      replica.ask({ type: 'add', jobs: [jobOf({ queue: 'new' }), jobOf()] }),
      replica.ask({ type: 'data', id: 'a', value: '333' }),
      replica.ask({ type: 'progress', id: 'a', value: '1' }),
      replica.ask({ type: 'log', id: 'a', row: '', keep: 1 }),
      replica.ask({ ...SCHEDULE, id: 's', data: '1', everyMs: 5 }),
    ]
    expect(answers).toEqual(answers.map(() => ({ refused: 'openSize' })))
    expect(replica.state.digest()).toBe(digest)
    expect(replica.ask({ type: 'data', id: 'a', value: '22' })).toBe(1)
  })

  it("at the BullMQ storage limit, a retried job's error message is not stored, but a child job can still complete", () => {
    replica.add({ id: 'p', hasChildren: true })
    replica.add({ id: 'c', parent: { queue: 'q', id: 'p', onFailure: 'waits' } })
    fill()
    take()
    replica.ask({ type: 'retry', id: 'c', isLifo: false, failedReason: 'why' })
    expect(replica.job('c')).toMatchObject({ stage: 'wait', attemptsMade: 1, failedReason: '' })
    take()
    replica.ask({ ...done, id: 'c', value: MIB })
    expect(replica.job('p')?.stage).toBe('wait')
    expect(replica.ask({ type: 'reviveAll', stage: 'completed', until: replica.now })).toEqual({
      refused: 'openSize',
    })
  })

  it("a BullMQ child job's result is rejected once the stored queue data reaches twice the normal size limit", {
    tags: 'slow',
  }, () => {
    replica.add({ id: 'p', hasChildren: true })
    let answer: unknown = 0
    for (let child = 0; answer === 0; child++) {
      if (child === 0) {
        for (let at = 0; at < 520; at++) {
          replica.add({ id: `c${at}`, parent: { queue: 'q', id: 'p', onFailure: 'waits' } })
        }
      }
      take()
      answer = replica.ask({ ...done, id: `c${child}`, value: MIB })
    }
    expect(answer).toEqual({ refused: 'openSize' })
    expect(BULL_LIMITS.openSizeWithResults - replica.store.open.size).toBeLessThan(MIB.length)
  })

  it('add is rejected once the number of open jobs reaches its limit', () => {
    replica.store.open.jobs = BULL_LIMITS.openJobs - 1
    expect([replica.add(), replica.add()]).toEqual([['1'], { refused: 'openJobs' }])
  })
})

describe('count limits', () => {
  it('new queues are rejected at the queue limit until one is obliterated', { tags: 'slow' }, () => {
    for (let at = 0; at < BULL_LIMITS.queues; at++) replica.ask({ type: 'pause', isPaused: true }, `q${at}`)
    const more = () => [
      replica.add(),
      replica.ask({ ...OPEN_CLIENT, client: 1 }),
      replica.ask({ type: 'limit', forMs: 1 }),
    ]
    expect(more()).toEqual(Array.from({ length: 3 }, () => ({ refused: 'queues' })))
    replica.ask({ type: 'obliterate', isForced: false }, 'q0')
    expect(more()).toEqual([['1'], 1, 0])
  })

  it('a new BullMQ job scheduler or client is rejected once the maximum number of schedulers or clients is reached', {
    tags: 'slow',
  }, () => {
    for (let at = 0; at < BULL_LIMITS.schedulers; at++) replica.ask({ ...SCHEDULE, id: `s${at}`, everyMs: 5 })
    expect(replica.ask({ ...SCHEDULE, id: 'more', everyMs: 5 })).toEqual({ refused: 'schedulers' })
    expect(replica.ask({ ...SCHEDULE, id: 's9999', everyMs: 6 })).toHaveLength(2)
    for (let client = 1; client < BULL_LIMITS.clients; client++) replica.ask({ ...OPEN_CLIENT, client })
    expect([0, 1e6].map((client) => replica.ask({ ...OPEN_CLIENT, client }))).toEqual([1, { refused: 'clients' }])
  })

  it('applying one Raft log entry promotes only a bounded number of delayed BullMQ jobs, and obliterate likewise deletes jobs in batches', () => {
    replica.ask({ type: 'add', jobs: Array.from({ length: BULL_LIMITS.atOnce + 1 }, () => jobOf({ delay: 1 })) })
    replica.ask({ type: 'pause', isPaused: true })
    replica.now += 1
    take()
    expect(replica.store.tables.get('q')?.stages.delayed.size).toBe(1)
    expect([1, 2].map(() => replica.ask({ type: 'obliterate', isForced: false }))).toEqual([1, 0])
  })
})

describe('eviction', () => {
  it('when finished BullMQ jobs exceed their size limit, the oldest are evicted from the completed or failed set, whichever is larger', () => {
    for (let at = 1; at <= 70; at++) {
      replica.add()
      take()
      replica.ask({ ...done, id: String(at), value: MIB, stage: at === 1 ? 'failed' : 'completed' })
    }
    replica.apply(['tick'])
    expect([...replica.store.tables.get('q')!.jobs.keys()].slice(0, 2)).toEqual(['1', '9'])
  })

  it('failed child jobs are evicted too, and their parents keep waiting', () => {
    replica.add({ id: 'p', hasChildren: true })
    for (let at = 0; at < 70; at++) {
      replica.add({ id: `c${at}`, ...(at === 0 && { parent: { queue: 'q', id: 'p', onFailure: 'waits' } }) })
      take()
      replica.ask({ ...done, id: `c${at}`, value: MIB, stage: 'failed' })
    }
    expect([replica.job('c0'), replica.job('p')?.stage]).toEqual([undefined, 'waiting-children'])
  })

  it("the oldest rows of a job's log are evicted at the row limit and at the size limit", () => {
    replica.add()
    const log = (row: string): number => replica.ask({ type: 'log', id: '1', row, keep: 1e6 })
    for (let at = 0; at < BULL_LIMITS.logRows; at++) log(String(at))
    expect([log('last'), replica.job('1')?.logs[0]]).toEqual([BULL_LIMITS.logRows, '1'])
    expect(log('x'.repeat(BULL_LIMITS.logSize - 20))).toBe(2)
  })

  it("the oldest BullMQ events are evicted when a queue's event count or the total size of all events exceeds its limit", () => {
    replica.ask({ type: 'meta', set: [['opts.maxLenEvents', '200']], unset: [] })
    for (let at = 0; at < 300; at++) replica.ask({ type: 'publish', fields: [['at', String(at)]] })
    expect(replica.store.events.after('q', 0, 1)[0]?.fields).toEqual(['at', '100'])
    for (let at = 0; at < 40; at++) replica.ask({ type: 'publish', fields: [['', MIB]] }, 'large')
    expect(['q', 'large'].map((queue) => replica.store.events.count(queue))).toEqual([0, 31])
  })
})

it('BullMQ queue metadata above the size limit is rejected, but a queue at that limit can still be paused', () => {
  const set = (size: number) => replica.ask({ type: 'meta', set: [['', 'x'.repeat(size - 8)]], unset: [] })
  expect([set(BULL_LIMITS.metaSize + 1), set(BULL_LIMITS.metaSize)]).toEqual([{ refused: 'metaSize' }, 1])
  replica.ask({ type: 'pause', isPaused: true })
  expect(replica.store.tables.get('q')?.isPaused).toBe(true)
})

it('removing a BullMQ job with its descendants does not overflow the call stack, even if they are nested 15,000 deep', {
  tags: 'slow',
}, () => {
  const parentOf = (at: number) =>
    at === 0 ? undefined : ({ queue: 'q', id: `j${at - 1}`, onFailure: 'waits' } as const)
  const jobs = Array.from({ length: 15_000 }, (_, at) =>
    jobOf({ id: `j${at}`, hasChildren: true, parent: parentOf(at) }),
  )
  replica.ask({ type: 'add', jobs })
  expect(replica.ask({ type: 'remove', id: 'j0', withChildren: true })).toBe(1)
  expect(replica.store.open).toEqual({ jobs: 0, size: 0, schedulers: 0 })
})

describe('command validation', () => {
  const propose = (state: ClusterState, asked: object) => () =>
    state.beforePropose(['bullmq', 1, { queue: 'q', now: 1, ...asked }] as never)

  it.each([
    { type: 'add' },
    { type: 'add', jobs: [null] },
    { type: 'add', jobs: [{ ...jobOf(), data: {} }] },
    { type: 'add', jobs: [jobOf({ delay: Number.NaN })] },
    { type: 'add', jobs: [jobOf({ id: 'x'.repeat(1_025) })] },
    { type: 'add', jobs: [{ ...jobOf(), parent: { queue: 'q', id: 'a' } }] },
    { type: 'add', jobs: [{ ...jobOf(), deduplication: { id: 'a' } }] },
    { ...done, id: 'a', value: '', stage: 'active' },
    { type: 'reviveAll', stage: 'constructor', until: 1 },
    { type: 'meta', set: [['a']], unset: [] },
    { type: 'drop', ids: Array.from({ length: 1_001 }, String), places: [] },
    { type: 'pause', isPaused: true, now: -1 },
    { type: 'toString' },
  ])('a malformed BullMQ command is rejected: %#', (asked) => {
    expect(propose(replica.state, asked)).toThrow('is not a command of the cluster')
  })

  it('a BullMQ command is rejected while the state machine version is below 3', () => {
    const older = new ClusterState()
    const pause = { type: 'pause', isPaused: true }
    older.apply(['tick'], { index: 1, term: 1, timestamp: 1, version: 2 })
    expect(propose(older, pause)).toThrow('is not a command of the cluster')
    expect(propose(replica.state, pause)).not.toThrow()
  })
})
