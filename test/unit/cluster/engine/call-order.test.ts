// The calls of one process take effect in call order, even if nothing awaits them and some are retried or must wait.
import { RaftError } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { ClusterState } from '../../../../src/cluster/state/cluster-state.js'
import { EngineCluster, type Process } from '../engine-cluster.js'

let sim: EngineCluster
let own: Process
beforeEach(() => start())
afterEach(() => sim.stop())

async function start(maxVersion?: number): Promise<void> {
  sim = new EngineCluster()
  sim.maxVersion = maxVersion
  await sim.startAll()
  own = sim.followers[0]!
}

/**
 * Partitions the process until the cluster declares it dead. The process makes one call before it learns of that, and
 * then one call per millisecond.
 */
async function callsAcrossRegistrations<T>(call: (step: number) => Promise<T>): Promise<T[]> {
  sim.cutOff(own)
  await sim.runUntil(() => sim.leader.state.processes.of(own.id) === undefined)
  const calls = [call(0)]
  const before = own.engine.liveness.registration
  own.state.events.on('ended', () => queueMicrotask(() => void calls.push(call(calls.length))))
  sim.heal(own)
  while (own.engine.liveness.registration === before) await sim.run(1)
  for (let count = 0; count < 20; count++) {
    calls.push(call(calls.length))
    await sim.run(1)
  }
  return sim.settled(Promise.all(calls))
}

/** Makes the state machine refuse commands for as long as `refusalOf` returns an error. */
function refuseWhile(refusalOf: (command: unknown) => RaftError | null): void {
  own.state.beforePropose = (command) => {
    const error = refusalOf(command)
    if (error !== null) throw error
    return ClusterState.prototype.beforePropose.call(own.state, command)
  }
}

const rising = (values: readonly unknown[]): number[] => values.map((_, at) => at)
const jobsOf = (name: string): unknown[] =>
  own.cluster
    .queue(name)
    .list('waiting')
    .map(({ data }) => data)

describe('calls across registrations', { tags: 'slow' }, () => {
  it('map sets apply in call order when a process that was declared dead has to resend some of them', async () => {
    const map = own.cluster.map<number>('status')
    const versions = await callsAcrossRegistrations((step) => map.set('step', step))
    expect(versions.map((version) => version! - 1)).toEqual(rising(versions))
    expect(map.get('step')).toBe(versions.length - 1)
  })

  it('jobs are added in call order when a process that was declared dead has to resend some of them', async () => {
    await sim.settled(own.cluster.queue('first').add(null))
    const added = await callsAcrossRegistrations((step) => own.cluster.queue('mails').add(step, { group: 'ada' }))
    expect(jobsOf('mails')).toEqual(rising(added))
  })
})

describe("commands for the application's state machine", () => {
  /**
   * Proposes a map write as if it were a command for the application's state machine, which this test's cluster doesn't
   * have.
   */
  function proposeAsUser(key: string, timeoutMs = 5_000): Promise<unknown> {
    const set = { type: 'set', map: 'status', key, value: Uint8Array.of(1) }
    const command = Object.assign(['maps', sim.leader.engine.liveness.registration!.process, set], { part: 'orders' })
    return own.engine.proposeToUserState(command as never, { timeoutMs })
  }

  function awaitUpgrade(): { end(): void } {
    let isPending = true
    const wanted = vi.spyOn(own.state, 'wantedVersion', 'get').mockReturnValue(own.state.versionInForce + 1)
    const error = new RaftError('RAFT_VERSION', 'not every member knows the part', { retryable: true })
    refuseWhile((command) => (isPending && 'part' in (command as object) ? error : null))
    return {
      end() {
        isPending = false
        wanted.mockRestore()
      },
    }
  }

  it("a command for the application's state machine doesn't overtake an earlier map.set of a process that was declared dead", {
    tags: 'slow',
  }, async () => {
    sim.cutOff(own)
    await sim.runUntil(() => sim.leader.state.processes.of(own.id) === undefined)
    const calls = [own.cluster.map('status').set('first', 1), proposeAsUser('second')]
    sim.heal(own)
    expect(await sim.settled(Promise.all(calls))).toMatchObject([1, { version: 2 }])
  })

  it("a command that times out while it waits for an earlier call is rejected, and doesn't block later calls", {
    tags: 'slow',
  }, async () => {
    const map = own.cluster.map('status')
    sim.cutOff(own)
    await sim.runUntil(() => sim.leader.state.processes.of(own.id) === undefined)
    const first = map.set('first', 1)
    const second = proposeAsUser('second', 50)
    const third = map.set('third', 1)
    const message = expect.stringContaining('the earlier calls of this process')
    await expect(sim.settled(second)).rejects.toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'rejected', message })
    sim.heal(own)
    expect(await sim.settled(Promise.all([first, third]))).toEqual([1, 2])
  })

  it('a command that waits for a version upgrade delays later commands for the same state machine, but not map writes', async () => {
    const upgrade = awaitUpgrade()
    const first = proposeAsUser('first')
    expect(await sim.settled(own.cluster.map('status').set('other', 1), 100)).toBe(1)
    upgrade.end()
    const calls = [first, proposeAsUser('second')]
    expect(await sim.settled(Promise.all(calls))).toMatchObject([{ version: 2 }, { version: 3 }])
  })

  it('a command that times out while an earlier command waits for a version upgrade rejects with RAFT_VERSION', {
    tags: 'slow',
  }, async () => {
    const upgrade = awaitUpgrade()
    const first = proposeAsUser('first')
    const second = proposeAsUser('second', 1_000)
    await expect(sim.settled(second)).rejects.toMatchObject({ code: 'RAFT_VERSION', outcome: 'rejected' })
    upgrade.end()
    await sim.settled(first)
  })
})

describe('calls that wait', () => {
  it("a worker's command that is retried after RAFT_OVERLOADED isn't overtaken by the worker's next command", async () => {
    const { engine } = own
    const send = (key: string) =>
      engine.proposeUntilApplied(engine.liveness.registration!.process, 'maps', {
        type: 'set',
        map: 'status',
        key,
        value: Uint8Array.of(1),
      })
    refuseWhile(() => new RaftError('RAFT_OVERLOADED', 'too many proposals wait'))
    const first = send('first')
    await sim.run(10)
    refuseWhile(() => null)
    expect(await sim.settled(Promise.all([first, send('second')]))).toMatchObject([{ version: 1 }, { version: 2 }])
  })

  it("a cluster's first jobs keep their order while they wait for the state version that supports queues", {
    tags: 'slow',
  }, async () => {
    await sim.stop()
    await start(3)
    const queue = own.cluster.queue('mails')
    const calls: Promise<unknown>[] = []
    own.state.events.on('raised', () => void calls.push(queue.add(calls.length)))
    while (queue.counts.waiting === 0) {
      calls.push(queue.add(calls.length))
      await sim.run(1)
    }
    await sim.settled(Promise.all(calls))
    expect(jobsOf('mails')).toEqual(rising(calls))
  })

  it('sets, deletes and updates of one key take effect in call order, although the updates conflict', {
    tags: 'slow',
  }, async () => {
    const map = own.cluster.map<string>('status')
    const append = (text: string) => map.update('text', (value = '') => value + text)
    const calls = [
      map.set('text', 'a'),
      append('b'),
      append('c'),
      map.set('text', 'x'),
      append('y'),
      map.delete('text'),
    ]
    const results = await sim.settled(Promise.all([...calls, append('z')]))
    expect(results.filter((result) => typeof result === 'string')).toEqual(['ab', 'abc', 'xy', 'z'])
    expect(map.get('text')).toBe('z')
    expect(own.engine.subjectOrder.isIdle).toBe(true)
  })

  it("map.set waits for an earlier update of its key, even if that update's retries take longer than the call timeout", {
    tags: 'slow',
  }, async () => {
    const map = own.cluster.map('status')
    const until = sim.clock.now() + 6_000
    sim.delay(own, 100)
    const updated = map.update('step', () => {
      if (sim.clock.now() < until) void sim.leader.cluster.map('status').set('step', 'of the leader')
      return 'older'
    })
    await sim.settled(Promise.all([updated, map.set('step', 'newer')]))
    expect(map.get('step')).toBe('newer')
  })

  it("a map.set that waits for an earlier update isn't overtaken by a later set on another map", async () => {
    const data = own.cluster.map('data')
    const flags = own.cluster.map('flags')
    const order: string[] = []
    const updated = data.update('page', () => 'draft')
    const sets = [data.set('page', 'final'), flags.set('published', true)]
    await sim.settled(Promise.all([updated, ...sets.map((set, at) => set.then(() => order.push(`set ${at}`)))]))
    expect(order).toEqual(['set 0', 'set 1'])
  })

  it("a pending map.update doesn't delay a set of another key", async () => {
    const map = own.cluster.map<number>('status')
    const calls = [map.set('busy', 1), map.update('busy', (value = 0) => value + 1), map.set('other', 1)]
    await sim.settled(Promise.all(calls))
    expect([map.entryOf('other')?.version, map.entryOf('busy')?.version]).toEqual([2, 3])
  })

  it("map.set doesn't overtake an earlier cluster.write of the same key that is queued after a burst of jobs", {
    tags: 'slow',
  }, async () => {
    const queue = own.cluster.queue('mails')
    const map = own.cluster.map('status')
    await sim.settled(queue.add(null))
    const burst = Array.from({ length: 30 }, () => queue.add(new Uint8Array(100_000)))
    const written = own.cluster.write((writes) => writes.map('status').set('step', 'older'))
    await sim.settled(Promise.all([...burst, written, map.set('step', 'newer')]))
    expect(map.get('step')).toBe('newer')
    expect(own.engine.subjectOrder.isIdle).toBe(true)
  })

  it('cluster.write waits for an earlier update of its key, and later jobs wait for that write', async () => {
    const queue = own.cluster.queue('mails')
    const map = own.cluster.map<number>('status')
    await sim.settled(own.cluster.queue('first').add(null))
    const calls = [map.set('step', 1), map.update('step', (value = 0) => value + 1)]
    const written = own.cluster.write((writes) => {
      writes.map('status').set('step', 10)
      writes.queue('mails').add(0)
    })
    await sim.settled(Promise.all([...calls, written, queue.add(1)]))
    expect([map.get('step'), jobsOf('mails')]).toEqual([10, [0, 1]])
  })
})
