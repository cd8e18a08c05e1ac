// Generates random BullMQ commands. Most refer to an existing job, run or scheduler, so that they have an effect.
import { msgpackCodec } from '../../../../../src/codec/msgpack.js'
import {
  type BullCommand,
  type BullRequest,
  type NewJob,
  ON_FAILURE,
} from '../../../../../src/cluster/state/bullmq/commands.js'
import type { BullTable } from '../../../../../src/cluster/state/bullmq/table.js'
import type { ClusterCommand } from '../../../../../src/cluster/state/cluster-state.js'
import type { Incarnation } from '../../../../../src/cluster/state/part.js'
import { STAGING_MAP } from '../../../../../src/cluster/state/staged-jobs.js'
import type { Draw } from './draw.js'

interface Target {
  readonly queue: string
  readonly table: BullTable | undefined
  readonly now: number
  /** The id of one of the process's open BullMQ clients for this queue, if it has any. */
  readonly client: number | undefined
}

export function bullmqCommand(draw: Draw, process: Incarnation): BullCommand {
  const queue = draw.chance(0.03) ? draw.name('r', 's') : draw.of('p', 'p', 'q')
  const now = draw.chance(0.003) ? draw.of(0, 1e14) : Math.floor(draw.time) + draw.of(0, 0, -300, 300)
  const table = draw.state.parts.bullmq.store.tables.get(queue)
  const own = [...(table?.clients ?? [])].filter((client) => client.process === process && !client.isClosed)
  const target = { queue, now, table, client: draw.among(own)?.client }
  const kind = draw.of(add, add, add, fetch, endRun, endRun, endRun, endRun, endRun, ofJob, ofJob, ofQueue)
  return { ...kind(draw, target), queue, now }
}

/**
 * Returns a command that either uploads a BullMQ flow (a tree of jobs) in one piece, or adds the jobs of the flow
 * uploaded earlier. The flow never replaces a job, because the checker for lost jobs can't inspect uploaded data.
 */
export function stagedFlowCommand(draw: Draw, process: Incarnation): ClusterCommand {
  const queue = 'p'
  const key = 'flow'
  const now = Math.floor(draw.time)
  if (draw.state.parts.maps.table(STAGING_MAP)?.entries.has(key) && draw.chance(0.8)) {
    const keys = draw.of([key], [key], [key], [key, 'missing'])
    return ['bullmq', process, { type: 'addStaged', queue, now, keys }]
  }
  const target = { queue, now, table: undefined, client: undefined }
  const jobs = draw.list(2, () => ({ ...newJob(draw, target), data: 'x', deduplication: undefined }))
  const value = new Uint8Array(msgpackCodec.encode(jobs))
  return ['maps', process, { type: 'set', map: STAGING_MAP, key, value, whileAlive: true, ttlMs: 900 }]
}

function add(draw: Draw, target: Target): BullRequest {
  if (draw.chance(0.6)) return { type: 'add', jobs: draw.list(3, () => newJob(draw, target)) }
  const root = { ...newJob(draw, target), id: draw.name(...'uvwxyz'), hasChildren: true, parent: undefined }
  const parent = () => ({ queue: root.queue, id: root.id, onFailure: draw.of('waits', 'waits', ...ON_FAILURE) })
  return { type: 'add', jobs: [root, ...draw.list(2, () => ({ ...newJob(draw, target), parent: parent() }))] }
}

function newJob(draw: Draw, { queue, now }: Target): NewJob {
  const name = () => ({ queue: draw.of(queue, queue, 'p', 'q'), id: draw.name(...'abcdef') })
  const rule = { extends: draw.flag(), replaces: draw.flag(), reschedules: draw.flag(), keepsLast: draw.flag() }
  const own = name()
  const id = draw.maybe(own.id)
  return {
    queue: own.queue,
    id,
    name: 'n',
    data: draw.text(),
    // A flow's jobs have ids that the caller didn't choose.
    opts: JSON.stringify({ jobId: draw.maybe(id) }),
    timestamp: now,
    delay: draw.of(0, 0, 40),
    priority: draw.of(0, 0, 1, -1),
    isLifo: draw.flag(),
    hasChildren: draw.chance(0.05),
    ...(draw.chance(0.15) && { parent: { ...name(), onFailure: draw.of(...ON_FAILURE) } }),
    ...(draw.chance(0.2) && { deduplication: { id: draw.name('k', 'l'), ttlMs: draw.of(0, 50), ...rule } }),
  }
}

function fetch(draw: Draw, { table, client }: Target): BullRequest {
  if (client === undefined || draw.chance(0.05)) {
    const plan = { name: 'w', workerName: draw.of('', 'w'), maxStalls: draw.of(0, 1), max: draw.of(0, 0, 2) }
    return { type: 'open', client: draw.random.integer(1, 20), ...plan, durationMs: draw.of(0, 60) }
  }
  if (draw.chance(0.85)) return { type: 'take', client, room: draw.of(undefined, 0, 2, 3, 4) }
  return { type: 'rest', client, runs: [table?.stages.active.first?.run?.number ?? 0], closes: draw.chance(0.3) }
}

function endRun(draw: Draw, target: Target): BullRequest {
  const job = draw.among(target.table?.stages.active.slice(0, 9))
  if (job === undefined && draw.chance(0.9)) return fetch(draw, target)
  const id = job?.id ?? 'none'
  const number = job?.run?.number ?? 0
  const run = {
    id,
    run: draw.maybe(number),
    next: draw.maybe(target.client),
    rests: draw.chance(0.2),
    failedReason: draw.maybe(draw.text()),
    stacktrace: draw.maybe('[]'),
  }
  if (draw.chance(0.7)) {
    const keep = { keepCount: draw.of(undefined, undefined, 0, 1, 2), keepMs: draw.of(undefined, undefined, 50) }
    const end = { stage: draw.of('completed', 'failed'), value: draw.text(), attempts: 1, points: draw.maybe(3) }
    return { type: 'finish', ...run, ...end, ...keep, keepLimit: draw.maybe(1) }
  }
  return draw.of<BullRequest>(
    { type: 'delay', ...run, delay: 20, isAttempt: draw.flag() },
    { type: 'retry', ...run, isLifo: draw.flag() },
    { type: draw.of('return', 'await'), ...run },
    { type: 'unlock', id, run: number },
    { type: 'recover', maxStalls: 1 },
  )
}

function ofJob(draw: Draw, { table, now }: Target): BullRequest {
  const { id = 'none', place = 0 } = draw.among(table?.jobs.values()) ?? {}
  const stage = draw.of('failed', 'completed', 'delayed')
  return draw.of<BullRequest>(
    { type: draw.of('data', 'progress'), id, value: draw.text() },
    { type: 'log', id, row: draw.maybe(draw.text()), keep: draw.of(0, 2, 5) },
    { type: 'postpone', id, delay: 9 },
    { type: 'prioritize', id, priority: draw.of(0, 1), isLifo: draw.flag() },
    { type: 'revive', id, stage, resetsMade: draw.flag(), resetsStarted: draw.flag() },
    { type: 'reviveAll', stage, until: now },
    { type: 'remove', id, withChildren: draw.flag() },
    { type: draw.of('prune', 'detach'), id },
    { type: 'drop', ids: [id], places: [place] },
  )
}

function ofQueue(draw: Draw, { table, now }: Target): BullRequest {
  const { id = 's', jobId = '' } = draw.among(table?.schedulers.values()) ?? {}
  const dueAt = Math.min(1e14, now + 30)
  const rule = { everyMs: draw.of(0, 25), dueAt, offsetMs: draw.of(0, 5), startAt: 0 }
  const setting = draw.of('concurrency', 'max', 'duration', 'opts.maxLenEvents')
  return draw.of<BullRequest>(
    { type: 'schedule', id: draw.name('s', 't'), name: 'n', data: draw.text(), opts: '{}', shown: '{}', ...rule },
    { type: 'repeat', id, after: jobId, dueAt, opts: '{}' },
    draw.of<BullRequest>({ type: 'unschedule', id }, { type: 'free', key: 'k' }),
    draw.of<BullRequest>({ type: 'pause', isPaused: draw.chance(0.3) }, { type: 'obliterate', isForced: draw.flag() }),
    draw.of<BullRequest>({ type: 'limit', forMs: draw.of(0, 30) }, { type: 'trim', keep: draw.of(0, 2) }),
    { type: 'publish', fields: [['event', draw.text()]] },
    {
      type: 'meta',
      set: [[setting, draw.of('3', '3', 'NaN', '-1', '1e999', '0.5', '')]],
      unset: draw.of([], ['concurrency', 'max']),
    },
  )
}
