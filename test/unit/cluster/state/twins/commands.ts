// Generates random commands for every part of the cluster's state, limited to those that the current state version
// allows.
import { DEFAULT_LIMITS } from '../../../../../src/cluster/state/budgets.js'
import type { ClusterCommand, CommandOf } from '../../../../../src/cluster/state/cluster-state.js'
import { isCommand } from '../../../../../src/cluster/state/command-schema.js'
import { BUDGETS_VERSION } from '../../../../../src/cluster/state/versions.js'
import type { MapCommand } from '../../../../../src/cluster/state/maps/commands.js'
import { ENTRY_KINDS } from '../../../../../src/cluster/state/maps/entry.js'
import type { Incarnation } from '../../../../../src/cluster/state/part.js'
import type { AddCommand, QueueCommand, RunEnd } from '../../../../../src/cluster/state/queues/commands.js'
import { CRON_MAP } from '../../../../../src/cluster/state/reserved.js'
import { drawTinyLimits } from '../../../../tools/src/data-profile/tiny-limits.js'
import { bullmqCommand, stagedFlowCommand } from './bullmq-commands.js'
import type { Draw } from './draw.js'

type Maker = (draw: Draw, process: Incarnation, index: number) => ClusterCommand

const bullmq: Maker = (draw, process) => ['bullmq', process, bullmqCommand(draw, process)]
const queues: Maker = (draw, process) => ['queues', process, queueCommand(draw)]
const maps: Maker = (draw, process) => ['maps', process, mapCommand(draw, draw.name(...'abcdefghij'))]
const tenants: Maker = (draw, process) => {
  const map = draw.of(CRON_MAP, ...'tuvwxyz')
  return [
    'maps',
    process,
    { type: 'set', map, key: draw.name('a', 'b', 'c'), value: draw.bytes(), ttlMs: draw.of(1, 50) },
  ]
}
const visitors: Maker = (draw, process) => ['maps', process, visitorCommand(draw)]
const rates: Maker = (draw, process) => ['rates', process, rateCommand(draw)]
const writes: Maker = (draw, process) => {
  const changes = draw.list(2, (at) => mapCommand(draw, `k${at}`))
  return [
    'writes',
    process,
    { type: 'write', changes, jobs: draw.list(2, () => addCommand(draw, draw.name('p', 'q'))) },
  ]
}
const locks: Maker = (draw, process, ticket) => {
  const part = draw.of('locks', 'roles')
  const key = draw.name('l', 'm')
  // The test's reserve has space for only two keys.
  const isReserved = (key === 'l' || key === 'm') && draw.flag()
  const earlier = Math.max(0, ticket - draw.of(1, 5, 20))
  return draw.of<ClusterCommand>(
    [part, process, { type: 'ask', lock: key, ticket, waits: draw.flag() }],
    [part, process, { type: 'leave', ticket: earlier }],
    ['orders', process, { type: 'claim', key, ticket, by: 'a', forMs: 50, ...(isReserved && { isReserved }) }],
    ['orders', process, { type: 'delete', prefix: draw.of('', key), olderThanMs: draw.of(0, 20) }],
    ['orders', process, { type: 'finish', key, ticket: draw.state.parts.orders.get(key)?.ticket ?? 0, isDone: true }],
  )
}
const MAKERS = [
  bullmq,
  bullmq,
  bullmq,
  bullmq,
  bullmq,
  bullmq,
  stagedFlowCommand,
  queues,
  queues,
  queues,
  maps,
  tenants,
  visitors,
  visitors,
  rates,
  rates,
  writes,
  locks,
]

export function nextCommand(draw: Draw, index: number): ClusterCommand {
  const id = draw.of('a', 'a', 'a', 'b', 'c')
  const own = draw.state.processes.of(id)
  if (own === undefined || draw.chance(0.003)) {
    const foundingId = draw.chance(0.05) ? 'g' : 'f'
    return ['processes', { type: 'hello', id, after: own?.process ?? 0, aliveMs: 9, foundingId }]
  }
  const { process, beats } = own
  if (draw.chance(0.005)) return ['processes', draw.of({ type: 'bye', process }, { type: 'silent', process, beats })]
  const { limits, versionInForce } = draw.state
  if (versionInForce >= BUDGETS_VERSION && draw.chance(limits === DEFAULT_LIMITS ? 0.1 : 0.005)) {
    return ['limits', process, { type: 'set', limits: { ...DEFAULT_LIMITS, ...drawTinyLimits(draw.random) } }]
  }
  for (;;) {
    const command = draw.of(...MAKERS)(draw, process, index)
    if (isCommand(command, versionInForce)) return command
  }
}

function mapCommand(draw: Draw, key: string): MapCommand {
  const map = draw.name('m', 'n', 'shared')
  if (draw.chance(0.2)) return { type: 'delete', map, key }
  const end = draw.of({}, {}, { ttlMs: draw.of(1, 50, 900) }, { whileAlive: true }, { keepsEnd: true })
  return { type: 'set', map, key, value: draw.bytes(), ...end }
}

/** Returns a random command for a session or cache entry. The map `shared` mixes entries of all kinds. */
function visitorCommand(draw: Draw): CommandOf<'maps'> {
  const budget = draw.of('sessions', 'cache')
  const map = draw.of(budget, budget, 'shared')
  const key = () => draw.name(...'abcdefghij')
  if (draw.chance(0.3)) {
    const kind =
      map === 'shared' ? draw.of(...ENTRY_KINDS) : budget === 'cache' ? budget : draw.of('session', 'newSession')
    return { type: 'mark', map, keys: draw.list(4, key), kind }
  }
  if (draw.chance(0.2)) {
    return { type: 'set', map: draw.of('tokens', 'shared'), key: key(), value: draw.bytes(), isKeyv: true }
  }
  const options = draw.of({}, { ttlMs: 900 }, { maxKeys: draw.of(1, 4) }, { ifExists: true })
  return { type: 'set', map, key: key(), value: draw.bytes(), budget, ...options }
}

function rateCommand(draw: Draw): CommandOf<'rates'> {
  const name = draw.name('w', 'w', 'x', 'y', 'z')
  const key = draw.name(...'abcdefgh')
  const rule = {
    windowMs: draw.of(1, 60, 5_000),
    ...(draw.chance(0.1) && { isShared: true }),
    ...draw.of({}, { limit: 2 }, { limit: 20 }, { limit: 2, blockMs: draw.of(1, 900) }),
  }
  if (draw.chance(0.8)) return { type: 'draw', name, key, want: draw.of(0, 1, 1, 3, 9), ...rule }
  const { window = 0 } = draw.state.parts.rates.get(name, key) ?? {}
  return draw.of({ type: 'refund', name, key, window }, { type: 'reset', name, key })
}

function templateOf(draw: Draw, queue: string) {
  const options = { attempts: draw.of(undefined, 1, 1, 2), retryMs: draw.maybe(draw.of(0, 20)) }
  return { queue, data: draw.bytes(), ...options, priority: draw.of(-1, 0, 3), group: draw.maybe(draw.name('g', 'h')) }
}

function addCommand(draw: Draw, queue: string): AddCommand {
  const names = { id: draw.maybe(draw.name(...'abcde')), key: draw.maybe(draw.name('k', 'l')) }
  return { type: 'add', ...templateOf(draw, queue), ...names, inMs: draw.of(0, 0, 30) }
}

function queueCommand(draw: Draw): QueueCommand {
  const queue = draw.name('p', 'p', 'p', 'q', 'r', 's')
  const table = draw.state.parts.queues.table(queue)
  const jobs = [...(table?.jobs.values() ?? [])]
  const running = draw.among(jobs.filter(({ run }) => run !== null))
  const run = { queue, id: running?.id ?? 'none', token: running?.run?.token ?? 0 }
  if (draw.chance(0.25)) return addCommand(draw, queue)
  if (running !== undefined && draw.chance(0.6)) {
    const done = { how: 'done', result: draw.bytes(), ...(draw.chance(0.1) && { error: draw.text() }) } as const
    const failed = { how: 'failed', error: draw.text(), stack: draw.text(), isFinal: draw.flag() } as const
    return {
      type: 'finish',
      ...run,
      ...draw.of<RunEnd>(done, done, failed, failed, { how: draw.of('returned', 'stalled') }),
    }
  }
  const { name = 's', question = 0 } = draw.among(table?.schedules.values()) ?? {}
  const limits = { atOnceInAll: draw.maybe(2), atOncePerGroup: draw.maybe(draw.of(1, 2)), isOrdered: draw.maybe(true) }
  const room = { type: 'room', queue, worker: queue.charCodeAt(0), room: draw.of(0, 1, 3, 9), ...limits } as const
  return draw.of<QueueCommand>(
    room,
    room,
    room,
    { type: 'progress', ...run, progress: draw.bytes() },
    { type: draw.of('cancel', 'remove', 'retry'), queue, id: draw.among(jobs)?.id ?? 'none' },
    { type: draw.of('retryFailed', 'deleteFailed'), queue, upTo: draw.maybe(draw.among(jobs)?.place) },
    { type: 'pause', queue, isPaused: draw.chance(0.2) },
    { type: 'schedule', ...templateOf(draw, queue), name: draw.name('s', 't'), everyMs: draw.maybe(draw.of(7, 40)) },
    { type: draw.of('unschedule', 'knows'), queue, name },
    { type: 'date', queue, name, question, dueAt: draw.maybe(Math.floor(draw.time) + 20) },
  )
}
