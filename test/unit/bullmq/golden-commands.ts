// Every BullMQ command type with every field it can have, for test/unit/cluster/state/golden.test.ts.
import { type ClusterCommand, versionRequest } from '../../../src/cluster/state/cluster-state.js'
import type { BullRequest } from '../../../src/cluster/state/bullmq/commands.js'
import { jobOf, OPEN_CLIENT, STARTED } from './replica.js'

const parent = { queue: 'q', id: 'parent', onFailure: 'ignores' } as const
const key = { id: 'k', ttlMs: 60_000, extends: true, replaces: false, reschedules: true, keepsLast: false }
const ends = { type: 'finish', value: '1', attempts: 1, points: 5, next: 1 } as const
const schedule = { type: 'schedule', name: 'n', data: '1', opts: '{}', shown: '{}', offsetMs: 0, startAt: 0 } as const

const REQUESTS: readonly BullRequest[] = [
  { type: 'meta', set: [['concurrency', '9']], unset: ['max'] },
  { ...OPEN_CLIENT, client: 1, workerName: 'sender', max: 100, durationMs: 60_000 },
  {
    type: 'add',
    jobs: [jobOf({ id: 'parent', hasChildren: true }), ...['a', 'b', 'c'].map((id) => jobOf({ id, parent }))],
  },
  { type: 'take', client: 1 },
  { ...ends, id: 'a', stage: 'completed', keepCount: 5, keepMs: 60_000, keepLimit: 5 },
  { ...ends, id: 'b', stage: 'failed', stacktrace: '["at"]' },
  { type: 'retry', id: 'c', run: 0, isLifo: true, failedReason: 'no' },
  { type: 'await', id: 'c', child: 'q:none' },
  { type: 'retry', id: 'c', isLifo: true, failedReason: 'no' },
  { type: 'take', client: 1, room: 1 },
  { type: 'return', id: 'c' },
  { type: 'delay', id: 'c', delay: 60_000, isAttempt: true, rests: true },
  { type: 'postpone', id: 'c', delay: 70_000 },
  { type: 'add', jobs: [jobOf({ deduplication: key, delay: 60_000 }), jobOf({ deduplication: key, delay: 80_000 })] },
  { type: 'add', jobs: [jobOf({ id: 'runs', priority: 2, isLifo: true }), jobOf({ id: 'gone', priority: 3 })] },
  { type: 'take', client: 1 },
  { type: 'data', id: 'runs', value: '2' },
  { type: 'progress', id: 'runs', value: '3' },
  { type: 'log', id: 'runs', row: 'row', keep: 2 },
  { type: 'unlock', id: 'runs', run: (STARTED + 1_700) * 1_000 },
  { type: 'recover', maxStalls: 0 },
  { type: 'take', client: 1 },
  { type: 'rest', client: 1, runs: [1], closes: true },
  { type: 'prioritize', id: 'gone', priority: 0, isLifo: true },
  { type: 'drop', ids: ['gone'], places: [1] },
  { type: 'remove', id: 'gone', withChildren: true },
  { type: 'revive', id: 'a', stage: 'completed', resetsMade: true, resetsStarted: true },
  { type: 'detach', id: 'a' },
  { type: 'prune', id: 'a' },
  { type: 'reviveAll', stage: 'failed', until: STARTED },
  { type: 'free', key: 'k', id: 'other' },
  { ...schedule, id: 'often', everyMs: 1_000, dueAt: 0 },
  { ...schedule, id: 'by rule', everyMs: 0, dueAt: STARTED },
  { type: 'repeat', id: 'by rule', after: `repeat:by rule:${STARTED}`, dueAt: 1_800_000_000_000, opts: '{}' },
  { type: 'unschedule', id: 'often' },
  { type: 'limit', forMs: 500 },
  { type: 'publish', fields: [['event', 'own']] },
  { type: 'trim', keep: 1 },
  { type: 'pause', isPaused: true },
  { type: 'obliterate', isForced: false },
]

const rule = { ...schedule, id: 'daily', everyMs: 0, shown: '{"pattern":"0 0 * * *"}' }
const waiting = { ...parent, onFailure: 'waits' } as const

/** Commands that exercise the BullMQ rules that state version 4 changes. They use a separate queue. */
const CORRECTED: readonly BullRequest[] = [
  {
    type: 'meta',
    set: [
      ['max', '2'],
      ['duration', '60000'],
    ],
    unset: [],
  },
  { ...OPEN_CLIENT, client: 2, max: 1, durationMs: 200 },
  { type: 'add', jobs: [jobOf({ queue: 'r', id: 'parent', hasChildren: true, priority: 1 })] },
  {
    type: 'add',
    jobs: [jobOf({ queue: 'r', id: 'a', parent: { ...waiting, queue: 'r' } }), jobOf({ queue: 'r', id: 'b' })],
  },
  { type: 'take', client: 2 },
  { ...ends, id: 'a', stage: 'failed', next: 2 },
  { ...ends, id: 'b', stage: 'failed', next: 2, keepCount: 1 },
  { ...rule, dueAt: STARTED },
  { ...rule, dueAt: 1_800_000_000_000 },
]

export const OF_BULLMQ: readonly ClusterCommand[] = [
  ['processes', { type: 'hello', id: 'a', after: 0, aliveMs: 10_000, foundingId: 'f' }],
  ['orders', 1, versionRequest(3)],
  ...REQUESTS.map((request, at): ClusterCommand => ['bullmq', 1, { ...request, queue: 'q', now: STARTED + 100 * at }]),
]

export const OF_BULLMQ_4: readonly ClusterCommand[] = [
  ...OF_BULLMQ.with(1, ['orders', 1, versionRequest(4)]),
  ...CORRECTED.map((request): ClusterCommand => ['bullmq', 1, { ...request, queue: 'r', now: STARTED + 9_000 }]),
]
