// What becomes of a lock or role whose signal has aborted while its process stays registered.
// @module-tag slow
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { Grant, RoleHandle } from '../../../../src/cluster/types.js'
import { type Process, EngineCluster } from '../engine-cluster.js'

let sim: EngineCluster
let a: Process
let b: Process
let warnings: string[]
const endsOfTasks: (() => void)[] = []
beforeEach(async () => {
  sim = new EngineCluster()
  ;[a, b] = (await sim.startAll()) as [Process, Process]
  warnings = []
  vi.spyOn(a.engine.logger, 'warn').mockImplementation((_, text) => void warnings.push(text))
})
afterEach(async () => {
  vi.restoreAllMocks()
  await sim.stop()
  // A role's pending task would keep promise hooks on for all later files of this process.
  for (const end of endsOfTasks.splice(0)) end()
})

/** A task that ignores its signal, and returns when the test calls `end`. */
function slowTask() {
  const grants: Grant[] = []
  let end = (): void => {}
  const task = (held: Grant): Promise<void> => {
    grants.push(held)
    return new Promise((resolve) => {
      end = resolve
      endsOfTasks.push(resolve)
    })
  }
  return { task, grants, end: () => end() }
}

/** Restarts the majority after `a` has lost its lease. The cluster doesn't declare `a` dead. */
async function outage(): Promise<void> {
  const { registration } = a.engine.liveness
  for (const id of ['b', 'c']) await sim.kill(sim.processes.get(id)!)
  await sim.run(2_000)
  b = await sim.start('b')
  await sim.start('c')
  await sim.runUntil(() => a.engine.liveness.lease.isValid)
  await sim.run(1_000)
  expect(a.engine.liveness.registration?.process).toBe(registration?.process)
}

describe('a lost lease', () => {
  it('a tryAcquire lock that was lost in an outage is released, and a late release leaves the next holder alone', async () => {
    const lost = await sim.settled(a.cluster.lock('door').tryAcquire())
    await outage()
    expect(lost!.signal.aborted).toBe(true)
    const next = await sim.settled(b.cluster.lock('door').tryAcquire())
    expect(next?.token).toBeGreaterThan(lost!.token)
    await sim.settled(lost!.release())
    expect(a.cluster.lock('door').holder?.token).toBe(next!.token)
  })

  it('a role that was lost in an outage is released although its task hangs, and returns only after that task', async () => {
    const { task, grants, end } = slowTask()
    a.cluster.lead('mailer', task)
    await sim.runUntil(() => grants.length === 1)
    await outage()
    await sim.run(1_000)
    expect([a.cluster.leaderOf('mailer'), grants.length]).toEqual([null, 1])
    expect(a.cluster.health().stuckRoles).toEqual(['mailer'])
    expect(warnings).toContainEqual(expect.stringContaining("may be running the role 'mailer' too"))
    end()
    await sim.runUntil(() => grants.length === 2)
    expect(a.cluster.health()).not.toHaveProperty('stuckRoles')
  })

  it('a lock.run task that outlasts an outage keeps the next task out until it returns, and health names its lock', async () => {
    const first = slowTask()
    const second = slowTask()
    void a.cluster.lock('door').run(first.task)
    await sim.runUntil(() => first.grants.length === 1)
    await outage()
    void b.cluster.lock('door').run(second.task)
    await sim.run(2_000)
    expect([first.grants[0]!.signal.aborted, second.grants]).toEqual([true, []])
    expect(a.cluster.health()).toMatchObject({ stuckLocks: ['door'], text: expect.stringContaining("'door'") })
    first.end()
    await sim.runUntil(() => second.grants.length === 1)
  })

  it("closing doesn't release a role before its task has had a second to end", async () => {
    const first = slowTask()
    const second = slowTask()
    a.cluster.lead('mailer', first.task)
    await sim.runUntil(() => first.grants.length === 1)
    b.cluster.lead('mailer', second.task)
    await sim.run(100)
    const closed = a.cluster.close()
    await sim.run(900)
    expect(second.grants).toEqual([])
    await sim.settled(closed)
    await sim.runUntil(() => second.grants.length === 1)
  })
})

describe('stopping a role', () => {
  it('a stopped role whose task hangs stays put, is named in health and the log, and moves when the task returns', async () => {
    const first = slowTask()
    const second = slowTask()
    const role = a.cluster.lead('mail\ner', first.task)
    await sim.runUntil(() => first.grants.length === 1)
    b.cluster.lead('mail\ner', second.task)
    const onStopped = vi.fn()
    const stopped = role.stop().then(onStopped)
    await sim.run(3_000)
    expect([onStopped.mock.calls, second.grants]).toEqual([[], []])
    expect(a.cluster.health()).toMatchObject({
      stuckRoles: ['mail\ner'],
      text: expect.stringMatching(/Roles whose aborted task hasn't returned: 'mail\\x0aer'$/),
    })
    expect(warnings).toEqual([expect.stringContaining("the role 'mail\\x0aer' can't move until the task returns")])
    first.end()
    await sim.settled(stopped)
    await sim.runUntil(() => second.grants.length === 1)
  })

  it("a task can await its own role's stop, and the role moves only after the task has returned", async () => {
    const rest = slowTask()
    const next = slowTask()
    const role: RoleHandle = a.cluster.lead('mailer', async (held) => {
      await a.cluster.map('mails').set('sent', 1)
      await role.stop()
      await rest.task(held)
    })
    await sim.runUntil(() => rest.grants.length === 1)
    b.cluster.lead('mailer', next.task)
    await sim.run(500)
    expect([rest.grants[0]!.signal.aborted, next.grants]).toEqual([true, []])
    rest.end()
    await sim.runUntil(() => next.grants.length === 1)
    expect(warnings).toEqual([])
  })

  it("a task that stops another role waits until that role's task has ended", async () => {
    const { task, grants, end } = slowTask()
    const other = a.cluster.lead('mailer', task)
    await sim.runUntil(() => grants.length === 1)
    let isStopped = false
    a.cluster.lead('manager', () => other.stop().then(() => void (isStopped = true)))
    await sim.run(2_500)
    expect([grants[0]!.signal.aborted, isStopped]).toEqual([true, false])
    end()
    await sim.runUntil(() => isStopped)
  })

  it('health lists every stuck role, and its text names five of them', async () => {
    const { task, grants } = slowTask()
    const names = [...'123456']
    const roles = names.map((name) => a.cluster.lead(name, task))
    await sim.runUntil(() => grants.length === 6)
    for (const role of roles) void role.stop()
    await sim.run(2_100)
    expect(a.cluster.health()).toMatchObject({ stuckRoles: names, text: expect.stringMatching(/'5' and 1 more$/) })
  })
})
