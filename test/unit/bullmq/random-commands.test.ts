// Applies random BullMQ commands to two replicas, one of which frequently restarts from its snapshot.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import type { ClusterCommand } from '../../../src/cluster/state/cluster-state.js'
import { type BullRequest, type NewJob, ON_FAILURE } from '../../../src/cluster/state/bullmq/commands.js'
import { RECORD_SIZE } from '../../../src/cluster/state/bullmq/limits.js'
import { SeededRandom } from '../../support/seeded-random.js'
import { jobOf, OPEN_CLIENT, Replica } from './replica.js'
import { bySize } from '../../support/test-size.js'

const SEEDS = bySize({ quick: 3, standard: 60, full: 300 })
const STEPS = 400
const LIMITS = [{}, { jobs: 12, jobBytes: 1_500, doneJobBytes: 900 }, { memoryBytes: 30_000 }]

function newJob(random: SeededRandom, { now }: Replica): NewJob {
  const name = () => ({ queue: random.of('p', 'q'), id: random.of('a', 'b', 'c', 'd', 'e', 'f') })
  const rule = { extends: random.flag, replaces: random.flag, reschedules: random.flag, keepsLast: random.flag }
  return jobOf({
    ...random.of<Partial<NewJob>>(name(), name(), { queue: name().queue }),
    opts: random.of('{}', '{"jobId":"a"}'),
    timestamp: now,
    delay: random.of(0, 0, 40),
    priority: random.of(0, 0, 1, 2),
    isLifo: random.flag,
    ...random.of(
      { hasChildren: true },
      { parent: { ...name(), onFailure: random.of(...ON_FAILURE) } },
      { parent: { ...name(), onFailure: random.of(...ON_FAILURE) }, hasChildren: random.flag },
      { deduplication: { id: random.of('k', 'l'), ttlMs: random.of(0, 90), ...rule } },
    ),
  })
}

function requestOf(random: SeededRandom, replica: Replica, queue: string): BullRequest {
  const table = replica.store.tables.get(queue)
  const job = random.of(...(table?.jobs.values() ?? []))
  const active = random.of(...(table?.stages.active.slice(0, 9) ?? []))
  const id = job?.id ?? 'none'
  const client = (queue === 'p' ? 0 : 10) + random.below(4)
  const number = active?.run?.number ?? 0
  const run = { id: active?.id ?? id, run: random.of(number, number, undefined), next: random.of(client, undefined) }
  const finish = { ...run, type: 'finish', stage: random.of('completed', 'failed'), value: '1', attempts: 1 } as const
  const add = { type: 'add', jobs: [newJob(random, replica), newJob(random, replica)] } as const
  const scheduler = table?.schedulers.get('s')
  const schedule = { id: 's', name: 'n', data: '1', opts: '{}', shown: '{}', dueAt: replica.now + 30, startAt: 0 }
  return random.of<BullRequest>(
    add,
    add,
    add,
    add,
    finish,
    finish,
    { ...finish, keepCount: random.of(0, 2), keepMs: random.of(50, undefined), points: 3 },
    { ...OPEN_CLIENT, client, max: random.of(0, 0, 2), durationMs: 60 },
    { ...OPEN_CLIENT, client },
    { type: 'take', client },
    { type: 'take', client, room: 2 },
    { type: 'rest', client, runs: [number], closes: random.below(4) === 0 },
    { ...run, type: 'delay', delay: 20, isAttempt: random.flag, failedReason: 'why' },
    { ...run, type: 'retry', isLifo: random.flag, stacktrace: '[]' },
    { ...run, type: random.of('return', 'await'), rests: true },
    { type: 'unlock', id: run.id, run: number },
    { type: 'recover', maxStalls: 1 },
    random.of<BullRequest>(
      { type: random.of('data', 'progress'), id, value: '22' },
      { type: 'log', id, row: 'r', keep: 2 },
    ),
    random.of<BullRequest>(
      { type: 'postpone', id, delay: 9 },
      { type: 'prioritize', id, priority: 1, isLifo: random.flag },
    ),
    { type: 'revive', id, stage: random.of('failed', 'completed', 'delayed'), resetsMade: true, resetsStarted: false },
    { type: 'reviveAll', stage: random.of('failed', 'delayed'), until: replica.now },
    random.of<BullRequest>(
      { type: 'remove', id, withChildren: random.flag },
      { type: random.of('prune', 'detach'), id },
    ),
    random.of<BullRequest>({ type: 'drop', ids: [id], places: [job?.place ?? 0] }, { type: 'free', key: 'k' }),
    { ...schedule, type: 'schedule', everyMs: random.of(0, 25), offsetMs: random.of(0, 5) },
    { type: 'repeat', id: 's', after: scheduler?.jobId ?? '', dueAt: replica.now + 9, opts: '{}' },
    random.of<BullRequest>({ type: 'unschedule', id: 's' }, { type: 'obliterate', isForced: true }),
    random.of<BullRequest>(
      { type: 'pause', isPaused: random.below(4) === 0 },
      { type: 'limit', forMs: random.of(0, 30) },
    ),
    { type: 'meta', set: [['concurrency', '3']], unset: random.of([], ['concurrency']) },
  )
}

function commandOf(random: SeededRandom, replica: Replica): ClusterCommand {
  const { processes } = replica.state
  const { id, process } = processes.of(random.of('a', 'a', 'b')) ?? { id: processes.of('a') ? 'b' : 'a', process: 0 }
  if (process === 0 || random.below(150) === 0) {
    return ['processes', { type: 'hello', id, after: process, aliveMs: 9, foundingId: 'f' }]
  }
  if (random.below(150) === 0) return ['processes', { type: 'bye', process }]
  const queue = random.of('p', 'q')
  return ['bullmq', process, { ...requestOf(random, replica, queue), queue, now: replica.now }]
}

/** Returns the violated invariants. Called after every entry. */
function violationsOf({ store, state }: Replica): string[] {
  const faults: string[] = []
  const check = (isSo: unknown, text: string): void => void (isSo || faults.push(text))
  for (const table of store.tables.values()) {
    const staged = Object.values(table.stages).reduce((sum, { size }) => sum + size, 0)
    check(staged === table.jobs.size, 'each job is in one stage')
    check(table.unevictable.jobs === staged - table.stages.completed.size, 'unfinished and failed jobs are counted')
    check(!table.free.first || !table.next, 'no job waits beside a worker with room')
    for (const { process } of table.clients) check(state.processes.get(process), 'a client has a living process')
    for (const key of table.keys.values()) check(key.until > 0 || table.jobs.has(key.jobId), 'no key stays for ever')
    for (const id of table.families.keys()) check(table.jobs.has(id), 'children are listed by a job')
    for (const { id, stage, run, familySize } of table.jobs.values()) {
      check((stage === 'active') === (run !== null), 'only an active job has a run')
      check(!run || store.clients.get(run.process, run.client)?.runs.get(run.number) === id, 'a run has its client')
      const children = Object.values(table.families.get(id) ?? {}).flatMap((kind) => [...kind])
      const size = children.reduce((sum, [key, { value }]) => sum + RECORD_SIZE + 2 * key.length + value.length, 0)
      check(size === familySize, 'what a parent keeps is counted')
    }
  }
  return faults
}

function contentOf({ state }: Replica): string {
  return JSON.stringify([...state.parts.bullmq.save()])
}

describe('BullMQ queue state', () => {
  it.each(Array.from({ length: SEEDS }, (_, at) => at + 1))(
    'a replica restored from any snapshot stays identical to one that never restarts, seed %i',
    async (seed) => {
      const random = new SeededRandom(seed)
      const steady = new Replica()
      const restarted = new Replica()
      for (let step = 0; step < STEPS; step++) {
        // Most seeds upgrade to state version 4 or 7 partway through, with storage limits that the existing data may already
        // exceed.
        if (step === (seed % 4) * 150) {
          for (const each of [steady, restarted]) {
            each.version = seed % 2 === 0 ? 4 : 7
            each.limits = LIMITS[seed % 3]!
          }
        }
        restarted.now = steady.now += random.below(100) === 0 ? 60_000 : random.below(8)
        const command = commandOf(random, steady)
        if (step % 20 === 0) {
          await restarted.restart(() => restarted.apply(command))
          expect(contentOf(restarted)).toBe(contentOf(steady))
        }
        const [one, other] = [steady, restarted].map((each) =>
          JSON.stringify([each.apply(command, true), each.state.digest(), each.state.usage(), each.store.heapBytes]),
        )
        const faults = violationsOf(steady)
        if (one !== other || faults.length > 0) expect([step, command, other, faults]).toEqual([step, command, one, []])
      }
    },
  )
})
