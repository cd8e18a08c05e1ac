// The node-cron run coordinator on full clusters, with real node-cron tasks. The test takes the place of node-cron's
// timers.
// @module-tag slow
import { fileURLToPath } from 'node:url'
import cron, { type ScheduledTask, type TaskOptions } from 'node-cron'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Runs } from '../../../../src/cluster/adapters/node-cron-runs.js'
import { type RunCoordinator, runCoordinator } from '../../../../src/cluster/adapters/node-cron.js'
import { DEFAULT_LIMITS } from '../../../../src/cluster/state/budgets.js'
import { RaftError } from '../../../../src/base/errors.js'
import { type Process, EngineCluster } from '../engine-cluster.js'
import { recordWarnings } from '../../../support/process-warnings.js'

const TTL_MS = 3_000
const MINUTE_MS = 60_000

let sim: EngineCluster
let all: [Process, Process, Process]
/** Reason and minute of each lost run, such as `broken 3`. */
let lost: string[]
let warnings: string[]
/** Current minute of the wall clock that the tasks use. */
let minute: number

beforeEach(async () => {
  sim = new EngineCluster()
  await sim.startAll()
  all = [...sim.followers, sim.leader] as typeof all
  lost = []
  warnings = recordWarnings()
  minute = 0
})
afterEach(() => sim.stop())

const keyOf = (at: number): string => `billing:${new Date(at * MINUTE_MS).toISOString()}`

/** A node-cron task in one process, due every minute. */
class Server {
  readonly task: ScheduledTask
  readonly coordinator: RunCoordinator

  constructor(
    cluster: Parameters<typeof runCoordinator>[0],
    { file, ...options }: TaskOptions & { readonly file?: string } = {},
  ) {
    this.task = cron.createTask('* * * * *', file ?? (() => {}), { name: 'billing', ...options })
    this.task.getNextRun = () => new Date((minute + 1) * MINUTE_MS)
    this.coordinator = runCoordinator(cluster, {
      tasks: () => new Map([[this.task.id, this.task]]),
      onLost: ({ reason, date }) => void lost.push(`${reason} ${date.getTime() / MINUTE_MS}`),
    })
  }

  ask(at: number, ttlMs = TTL_MS): Promise<boolean> {
    minute = Math.max(minute, at)
    return this.coordinator.shouldRun(keyOf(at), ttlMs)
  }

  begin(at: number): Promise<boolean> {
    return sim.settled(this.ask(at))
  }

  async complete(at: number): Promise<void> {
    this.coordinator.onComplete(keyOf(at))
    await sim.run(200)
  }

  async run(at: number): Promise<boolean> {
    const isMine = await this.begin(at)
    await this.complete(at)
    return isMine
  }

  emit(event: string): void {
    ;(this.task as unknown as { emitter: { emit(event: string): void } }).emitter.emit(event)
  }
}

const servers = (options?: ConstructorParameters<typeof Server>[1]): [Server, Server, Server] =>
  all.map(({ cluster }) => new Server(cluster, options)) as [Server, Server, Server]

/** Returns the process's cluster with some methods replaced. */
function changed({ cluster }: Process, calls: Partial<Parameters<typeof runCoordinator>[0]>) {
  const once = cluster.once
  const runOf = cluster.runOf
  const map = cluster.map
  const lock = cluster.lock
  const own = { once: once.bind(cluster), runOf: runOf.bind(cluster), map: map.bind(cluster), lock: lock.bind(cluster) }
  return { ...own, ...calls }
}

/** Lets the `once` claims expire, then triggers their eviction. */
async function evictOnceJobs(): Promise<void> {
  await sim.run(TTL_MS + 500)
  for (const key of ['x', 'y', 'z']) await sim.settled(all[2].cluster.once(key, { forMs: 1 }, () => {}))
}

describe('node-cron runs', () => {
  it('a cron run is granted to exactly one process, and leaves no lock behind', async () => {
    const each = servers()
    const answers = await sim.settled(Promise.all(each.map((server) => server.ask(1))))
    expect(answers.filter(Boolean)).toHaveLength(1)
    await each[answers.indexOf(true)]!.complete(1)
    expect([all[2].cluster.runOf(keyOf(1))?.outcome, all[2].state.parts.locks.save()]).toEqual(['done', []])
  })

  it("a cron run that already ran is not repeated by a process that asks for it late, after the run's lease has expired", async () => {
    const [one, late] = servers()
    await one.run(1)
    await evictOnceJobs()
    expect([all[1].cluster.runOf(keyOf(1)), await late.run(1)]).toEqual([null, false])
  })

  it("the node-cron coordinator remembers a task's last 64 runs and refuses to repeat them", async () => {
    const [one] = servers()
    const past = Array.from({ length: 64 }, (_, at) => (at + 1) * MINUTE_MS)
    await sim.settled(all[0].cluster.map<Runs>('node-cron').set('billing', { open: [], nextAt: null, past }))
    expect([await one.run(1), await one.run(65), await one.run(2), await one.run(1)]).toEqual([
      false,
      true,
      false,
      true,
    ])
  })

  it("a cron run starts even if the replicated map that records runs is full, unless the task has node-cron's noOverlap option", async () => {
    const update = () => Promise.reject(new RaftError('RAFT_OVERLOADED', 'full'))
    const full = changed(all[0], { map: () => ({ get: () => undefined, update }) as never })
    expect(await new Server(full).run(1)).toBe(true)
    await expect(new Server(full, { noOverlap: true }).run(2)).rejects.toThrow('full')
  })

  it.each([false, true])(
    "a cron task runs although the cluster's memory and maps are full (noOverlap: %s)",
    async (noOverlap) => {
      const { engine, cluster } = all[0]
      await sim.settled(
        engine.propose('limits', { type: 'set', limits: { ...DEFAULT_LIMITS, memoryBytes: 1, mapBytes: 1 } }),
      )
      await expect(sim.settled(cluster.once('event', { forMs: TTL_MS }, () => {}))).rejects.toThrow('memoryBytes')
      const [one, other] = servers({ noOverlap })
      expect([await one.run(1), await other.run(1), await other.run(2), lost]).toEqual([true, false, true, []])
    },
  )

  it('the node-cron coordinator works alongside an older release that claims runs with once() and stores fewer fields', async () => {
    const [old] = all
    const [, one] = servers({ noOverlap: true })
    void old.cluster.once(keyOf(1), { forMs: MINUTE_MS }, () => new Promise(() => {}))
    await sim.settled(old.cluster.map('node-cron').set('billing', { open: [keyOf(1)], nextAt: 2 * MINUTE_MS }))
    expect([await one.run(1), await one.run(2)]).toEqual([false, false])
    await sim.kill(old)
    await sim.run(3_000)
    expect([await one.begin(3), lost]).toEqual([true, ['broken 1']])
    expect(await sim.settled(all[2].cluster.once(keyOf(3), { forMs: TTL_MS }, () => {}))).toBe(false)
  })

  it("the node-cron coordinator works with any object that provides the cluster's once(), runOf() and map() methods", async () => {
    const [one, other] = all.map((process) => {
      const { once, runOf, map } = changed(process, {})
      return new Server({ once, runOf, map })
    }) as [Server, Server]
    expect([await one.run(1), await other.run(1), await one.begin(2)]).toEqual([true, false, true])
    await sim.kill(all[0])
    await sim.run(3_000)
    expect([await other.run(3), lost]).toEqual([true, ['broken 2']])
  })

  it('the node-cron coordinator lets exactly one process start a run, even if the key that identifies the run contains no date', async () => {
    const asked = all.map(({ cluster }) =>
      runCoordinator(cluster, { tasks: () => new Map() }).shouldRun('billing', TTL_MS),
    )
    expect((await sim.settled(Promise.all(asked))).filter(Boolean)).toHaveLength(1)
  })

  it('runCoordinator refuses options without tasks, and accepts the map that getTasks returns', () => {
    const create = (options?: object) => () => runCoordinator(all[0].cluster, options as never)
    for (const options of [undefined, {}, { tasks: [] }]) expect(create(options)).toThrow('{ tasks: cron.getTasks }')
    expect(create({ tasks: cron.getTasks() })).not.toThrow()
  })

  it("the node-cron coordinator's shouldRun() rejects a lease duration of 0 ms", async () => {
    await expect(servers()[0].ask(1, 0)).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION' })
  })
})

describe('while close() waits for a queue job', () => {
  beforeEach(async () => {
    const queue = all[0].cluster.queue('mails')
    let isRunning = false
    queue.work(() => new Promise(() => (isRunning = true)), { closeMs: 3_000 })
    await sim.settled(queue.add(1))
    await sim.runUntil(() => isRunning)
  })

  it('a closing process reports isClosing and not ready, while its maps still work', async () => {
    const { cluster } = all[0]
    expect([cluster.health().ready, cluster.health().isClosing]).toEqual([true, undefined])
    void cluster.close()
    await sim.settled(cluster.map('last').set('words', true))
    expect(cluster.health()).toMatchObject({ ready: false, isClosing: true, faultTolerance: 1 })
  })

  it('cluster.once() rejects with RAFT_STOPPED in a closing process, and another process can run the job', async () => {
    const ask = ({ cluster }: Process) => sim.settled(cluster.once('report', { forMs: MINUTE_MS }, () => {}))
    void all[0].cluster.close()
    await expect(ask(all[0])).rejects.toMatchObject({ code: 'RAFT_STOPPED' })
    expect(await ask(all[1])).toBe(true)
  })

  it.each(['after', 'right before'])(
    'a closing process declines a cron run requested %s close(), so that another process runs it',
    async (when) => {
      const [closing, other] = servers()
      if (when === 'after') void all[0].cluster.close()
      const asked = closing.ask(1)
      void all[0].cluster.close()
      expect(await sim.settled(asked)).toBe(false)
      expect([await other.run(1), await other.run(2), lost]).toEqual([true, true, []])
    },
  )
})

describe('noOverlap', () => {
  it.each([
    ['a function', {}],
    ['a file', { file: fileURLToPath(import.meta.url) }],
  ])(
    "noOverlap prevents overlapping runs of a cron task given as %s across all processes, even after the run's lease expires",
    async (_, options) => {
      const [one, other] = servers({ noOverlap: true, ...options })
      await one.begin(1)
      expect(await other.run(2)).toBe(false)
      await evictOnceJobs()
      expect(await other.run(3)).toBe(false)
      await one.complete(1)
      expect([await one.run(3), await other.run(4), lost]).toEqual([false, true, []])
      expect(warnings[0]).toMatch(
        /'billing' at \S+00:02:00.000Z was skipped: the run at \S+00:01:00.000Z is still in progress/,
      )
    },
  )

  it('runs of a task without noOverlap may overlap', async () => {
    const [one, other] = servers()
    expect([await one.begin(1), await other.begin(2)]).toEqual([true, true])
  })

  it('runs that node-cron itself skipped because of noOverlap are not reported as missed', async () => {
    const [one] = servers({ noOverlap: true })
    await one.begin(1)
    minute = 3
    await one.complete(1)
    expect([await one.run(4), lost]).toEqual([true, []])
  })

  it("when the child process of a noOverlap cron task dies, the run is reported as interrupted ('broken') and the next run can start", async () => {
    const [one, other] = servers({ noOverlap: true })
    await one.begin(1)
    one.emit('task:failed')
    await sim.run(200)
    expect([await other.run(2), lost]).toEqual([true, ['broken 1']])
  })

  it("after a noOverlap cron task is stopped, its unfinished run blocks new runs only until the run's lease expires", async () => {
    const [one, other] = servers({ noOverlap: true })
    await one.begin(1)
    one.emit('task:stopped')
    expect(await other.run(2)).toBe(false)
    await sim.run(TTL_MS)
    expect([await other.run(3), lost]).toEqual([true, []])
  })
})

describe('lost runs', () => {
  it.each([
    ['before it was granted', false],
    ['right after it was granted', true],
  ])(
    "a cron run is reported as interrupted ('broken') if its process died %s, even if it was the task's first run",
    async (_, isGranted) => {
      const never = (): Promise<never> => new Promise(() => {})
      const { cluster } = all[0]
      const once = isGranted ? (key: string, options: { forMs: number }) => cluster.once(key, options, never) : never
      void new Server(changed(all[0], { once })).ask(1)
      await sim.run(500)
      await sim.kill(all[0])
      await sim.run(3_000)
      const [, one, other] = servers()
      expect([await one.run(2), await other.run(3), lost]).toEqual([true, true, ['broken 1']])
    },
  )

  it('an interrupted or missed cron run is reported only once, even when several delayed runs start together', async () => {
    const [dying, ...others] = servers()
    await dying.begin(1)
    await sim.kill(all[0])
    await sim.run(3_000)
    sim.cutOff(all[1])
    minute = 5
    const waiting = others.flatMap((server) => [3, 4, 5].map((at) => server.ask(at, MINUTE_MS)))
    await sim.run(6_000)
    sim.heal(all[1])
    expect((await sim.settled(Promise.all(waiting))).filter(Boolean)).toHaveLength(3)
    expect(lost).toEqual(['broken 1', 'missed 2'])
  })

  it('a cron run that was reported as missed is not started later by a lagging process', async () => {
    const [one, late] = servers()
    await one.run(1)
    await one.run(3)
    expect([await late.run(2), lost]).toEqual([false, ['missed 2']])
  })

  it("a cron run is not reported as missed while a process is still waiting for the cluster's permission to start that run", async () => {
    const [one] = servers()
    await one.run(1)
    expect([await sim.settled(Promise.all([one.ask(3), one.ask(2)])), lost]).toEqual([[true, true], []])
  })

  it('a cron run that takes longer than its lease is not reported as interrupted until its process dies', async () => {
    const [slow, other] = servers()
    await slow.begin(1)
    await evictOnceJobs()
    await other.run(2)
    expect(lost).toEqual([])
    await sim.kill(all[0])
    await sim.run(3_000)
    await other.run(3)
    expect(lost).toEqual(['broken 1'])
  })

  it('a cron run that completed while the cluster had no quorum is not reported as interrupted or missed', async () => {
    const [one, other] = servers()
    await one.begin(1)
    for (const process of all) sim.cutOff(process)
    await sim.run(1_000)
    // Another write is in flight, so a single attempt to record completion would be lost with it.
    void all[0].cluster
      .map<Runs>('node-cron')
      .update('billing', (runs) => runs!)
      .catch(() => {})
    await one.complete(1)
    await sim.run(12_000)
    for (const process of all) sim.heal(process)
    await sim.run(2_000)
    expect([await other.run(2), lost]).toEqual([true, []])
  })

  // Feature pair: cron, deployment
  it('a cron run that completed just before its process closed is not reported as interrupted or missed', async () => {
    const [one, other] = servers()
    await one.begin(1)
    one.coordinator.onComplete(keyOf(1))
    await sim.settled(all[0].cluster.close())
    expect([await other.run(2), lost]).toEqual([true, []])
  })

  it('a cron run does not start in a process that was declared dead after it claimed the run', async () => {
    const { cluster } = all[0]
    let goOn = (): void => {}
    const woken = new Promise<void>((resolve) => (goOn = resolve))
    const late = new Server(changed(all[0], { once: (...given) => woken.then(() => cluster.once(...given)) })).ask(1)
    await sim.run(500)
    sim.pause(all[0])
    await sim.run(3_000)
    await servers()[1].run(2)
    sim.resume(all[0])
    goOn()
    await expect(sim.settled(late)).rejects.toThrow('silent for too long')
    expect(lost).toEqual(['broken 1'])
  })

  it('if the onLost callback for an interrupted cron run throws, a warning is emitted and the next run still starts', async () => {
    await servers()[0].begin(1)
    await sim.settled(all[0].cluster.close())
    const onLost = (): never => {
      throw new Error('no mail\n[INFO] forged', { cause: 'disk full' })
    }
    const coordinator = runCoordinator(all[1].cluster, { tasks: () => new Map(), onLost })
    expect(await sim.settled(coordinator.shouldRun(keyOf(2), TTL_MS))).toBe(true)
    expect(warnings).toEqual([expect.stringMatching(/was interrupted.*onLost failed: .*no mail.*forged.*disk full/)])
  })
})

it.each<[string, () => Date]>([
  ['returns an invalid date', () => new Date(Number.NaN)],
  ['returns a past date', () => new Date(MINUTE_MS)],
  ['throws', () => JSON.parse('')],
])('a node-cron task keeps running if its getNextRun %s, and no run is reported as lost', async (_, getNextRun) => {
  const server = new Server(all[0].cluster)
  server.task.getNextRun = getNextRun
  expect([await server.run(5), await server.run(6), lost]).toEqual([true, true, []])
})
