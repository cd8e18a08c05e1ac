// Queues under faults in the process that uses them, in virtual time.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { RaftError } from '../../../../src/base/errors.js'
import { type Process, EngineCluster } from '../engine-cluster.js'

let sim: EngineCluster
let a: Process, b: Process, c: Process
let warnings: string[]

const queueOf = ({ cluster }: Process) => cluster.queue<any, any>('mails')
const capacityOf = ({ cluster }: Process): number => cluster.queues()[0]?.capacity ?? 0
const everySecond = { next: (after: Date) => new Date(after.getTime() + 1_000) }

/** Makes the next proposal fail, as the session does when too many calls are pending. */
function refuseNext({ engine }: Process): void {
  vi.spyOn(engine.liveness.session!, 'proposeBatched').mockRejectedValueOnce(
    new RaftError('RAFT_OVERLOADED', 'too many calls'),
  )
}

beforeEach(async () => {
  warnings = []
  const note = (_: object, text: string): void => void warnings.push(text)
  sim = new EngineCluster(undefined, { logger: { debug() {}, info() {}, warn: note, error: note } })
  ;[a, b, c] = (await sim.startAll()) as [Process, Process, Process]
  await sim.settled(queueOf(a).resume())
  await sim.run(500)
})
afterEach(() => sim.stop())

it.each<[string, unknown, string]>([
  ['an object without a prototype', Object.create(null), 'the thrown value has no message'],
  ['an error whose message is an object', Object.assign(new Error('x'), { message: { status: 500 } }), 'Error'],
  ['an error without a message', new TypeError(), 'TypeError'],
])('a job that throws %s fails without crashing its process', async (_, thrown, text) => {
  queueOf(b).work(() => Promise.reject(thrown))
  const job = await sim.settled(queueOf(a).add(1, { attempts: 1 }))
  await expect(sim.settled(job.result(), 3_000)).rejects.toThrow(`has failed: ${text}`)
})

it("killing all processes raises each running job's stall count by only one, even if the job is reassigned to other dead workers", async () => {
  let runs = 0
  for (const process of [a, b, c]) queueOf(process).work(() => new Promise(() => (runs += 1)))
  await sim.run(500)
  const added = await sim.settled(Promise.all([1, 2, 3].map((data) => queueOf(a).add(data))))
  await sim.runUntil(() => runs === 3)
  for (const process of [a, b, c]) await sim.kill(process)
  const queue = queueOf((await sim.startAll())[0]!)
  await sim.run(3_000)
  queue.work(() => 'sent')
  await sim.runUntil(() => queue.counts.done + queue.counts.failed === 3)
  expect(added.map(({ id }) => queue.get(id))).toMatchObject(added.map(() => ({ state: 'done', stalls: 1 })))
})

describe('queue workers', () => {
  it('a queue worker that is stopped while waiting to retry its registration is not left registered as available for jobs', async () => {
    refuseNext(b)
    const working = queueOf(b).work(() => {})
    await sim.run(50)
    await sim.settled(working.stop())
    await sim.run(1_000)
    expect(capacityOf(a)).toBe(0)
  })

  it('a worker that got no job slots because its process was at the limit gets them when another worker stops', async () => {
    const first = queueOf(b).work(() => 'first', { concurrency: 1_000 })
    queueOf(b).work(() => 'second', { concurrency: 7 })
    await sim.run(2_000)
    await sim.settled(first.stop())
    await sim.run(2_000)
    expect([capacityOf(a), warnings]).toEqual([7, [expect.stringContaining('runs only 0 jobs')]])
  })

  it('a job that ends after the cluster has closed causes no warning', async () => {
    let end = (): void => {}
    queueOf(b).work(() => new Promise<void>((resolve) => (end = resolve)), { closeMs: 0 })
    await sim.settled(queueOf(a).add(1))
    await sim.run(500)
    await sim.settled(b.cluster.close())
    end()
    await sim.run(100)
    expect(warnings).toEqual([])
  })
})

describe('custom schedule rules', () => {
  it('a queue schedule with a custom next-date function keeps adding jobs after an attempt to replace the schedule was rejected', async () => {
    queueOf(a).work(() => {})
    await sim.settled(queueOf(b).schedule('digest', everySecond, 1))
    await sim.run(500)
    refuseNext(b)
    await expect(sim.settled(queueOf(b).schedule('digest', { everyMs: 5 }, 1))).rejects.toThrow('too many calls')
    await sim.run(3_000)
    expect(queueOf(a).counts.done).toBe(3)
  })

  it("a process discards a queue schedule's custom next-date function when the schedule ends, even if another process removed or replaced the schedule", async () => {
    for (const name of ['removed', 'replaced', 'kept']) await sim.settled(queueOf(b).schedule(name, everySecond, 1))
    await sim.settled(queueOf(b).schedule('over', { next: () => null }, 1))
    await sim.settled(queueOf(a).unschedule('removed'))
    await sim.settled(queueOf(a).schedule('replaced', { everyMs: 1_000 }, 1))
    await sim.run(500)
    // Each new incarnation of a process announces all the rules that it has.
    const tell = vi.spyOn(b.engine, 'proposeUntilApplied')
    sim.cutOff(b)
    await sim.runUntil(() => a.state.processes.of('b') === undefined)
    sim.heal(b)
    await sim.run(3_000)
    const known = tell.mock.calls.flatMap(([, , command]) => (command.type === 'knows' ? [command.name] : []))
    expect(known).toEqual(['kept'])
  })

  it('a queue schedule with a custom next-date function keeps adding jobs if it is set again while its removal is in flight', async () => {
    queueOf(a).work(() => {})
    await sim.settled(queueOf(b).schedule('digest', everySecond, 1))
    await sim.settled(Promise.all([queueOf(b).unschedule('digest'), queueOf(b).schedule('digest', everySecond, 1)]))
    await sim.run(2_500)
    expect(queueOf(a).counts.done).toBe(2)
  })
})
