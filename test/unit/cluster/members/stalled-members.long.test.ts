// Tests that the cluster detects reachable processes that can't store or apply entries, and tolerates processes that
// are merely slow.
import { memoryStorage, type StateMachine, type Transport } from 'helios-raft'
import type { Cluster, ClusterOptions } from 'helios-raft/cluster'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ALIVE_MS, GONE_MS, ProcessCluster } from '../process-cluster.js'

type Fault = 'disk' | 'apply' | 'slow apply' | 'link'

/** The delay of each answer to a snapshot chunk on a slow link, in ms. */
const SNAPSHOT_ANSWER_MS = 400

let sim: ProcessCluster
/** The current fault of each process. */
let faults: Map<string, Fault>
/** The duration of each process's log and snapshot writes, in ms. */
let writeMs: Map<string, number>

beforeEach(() => {
  sim = new ProcessCluster()
  faults = new Map()
  writeMs = new Map()
})
afterEach(async () => {
  faults.clear()
  writeMs.clear()
  await sim.stop()
})

const pause = (ms: number): Promise<void> =>
  new Promise((resolve) => void sim.clock.schedule(sim.clock.now() + ms, resolve))

async function whileHung(id: string, fault: Fault): Promise<void> {
  while (faults.get(id) === fault) await pause(50)
}

/** Returns options for a process whose disk, state machine and link obey `faults` and `writeMs`. */
function faulty(id: string): ClusterOptions {
  const storage = memoryStorage()
  const write = storage.logStore.write.bind(storage.logStore)
  storage.logStore.write = async (batch) => {
    await whileHung(id, 'disk')
    if (writeMs.has(id)) await pause(writeMs.get(id)!)
    return write(batch)
  }
  const app: StateMachine<string, void> = {
    apply: () => (faults.get(id) === 'slow apply' ? pause(ALIVE_MS / 4) : whileHung(id, 'apply')),
    async *snapshot() {},
    async restore() {},
  }
  const transport = sim.network.transport(id)
  const send = transport.send.bind(transport)
  const lossy: Transport['send'] = (to, message, ...more) => {
    const isLarge = message.type === 'appendEntries' && message.entries.some(({ data }) => data.length > 1_000)
    if (!isLarge || faults.get(to.id) !== 'link') send(to, message, ...more)
  }
  return { storage, states: { app }, transport: Object.assign(transport, { send: lossy }), voters: 3 }
}

async function inject(id: string, fault: Fault): Promise<void> {
  faults.set(id, fault)
  const other = [...sim.running.values()].find(({ node }) => node.id !== id)!
  await sim.settled(other.state('app').propose('x'.repeat(2_000)))
  // Start a write that never completes. The process's later commands queue up after it, so the process can't release
  // its lead() role itself.
  void sim
    .of(id)
    .map('m')
    .set('k', 1)
    .catch(() => {})
  await sim.run(10)
}

async function holdRole(id: string): Promise<void> {
  const stand = (cluster: Cluster): unknown =>
    cluster.lead('mailer', ({ signal }) => new Promise((done) => signal.addEventListener('abort', () => done())))
  stand(sim.of(id))
  await sim.until(() => sim.leader.leaderOf('mailer') === id)
  for (const [other, cluster] of sim.running) if (other !== id) stand(cluster)
  await sim.run(100)
}

const othersThan = (id: string): readonly Cluster[] => [...sim.running.values()].filter(({ node }) => node.id !== id)

describe('a process that makes no progress', () => {
  it.each([
    ['follower', 'disk'],
    ['follower', 'apply'],
    ['follower', 'link'],
    ['leader', 'disk'],
    ['leader', 'apply'],
  ] as const)(
    'a %s whose %s stalls loses its lead() role and its vote, is named in a warning, and rejoins when the stall ends',
    async (role, fault) => {
      await sim.bootstrap(['a', 'b', 'c'], faulty)
      await sim.add('spare', faulty('spare'))
      const id = role === 'leader' ? sim.leader.node.id : sim.followers[0]!
      await holdRole(id)

      await inject(id, fault)

      const takeoverMs = role === 'leader' ? 2 * ALIVE_MS : 0
      await sim.until(() => ![id, null].includes(sim.of('spare').leaderOf('mailer')), 2 * ALIVE_MS + takeoverMs)
      await sim.until(() => othersThan(id).every((other) => other.health().missing.includes(id)), 100)
      await sim.until(() => sim.voters.includes('spare') && !sim.voters.includes(id), GONE_MS + ALIVE_MS)
      // A former leader that can't store the new term doesn't answer at all.
      const isSilent = role === 'leader' && fault === 'disk'
      const warning = isSilent ? 'was silent for too long' : `'${id}' is reachable but doesn't store or apply`
      expect(sim.warnings).toContainEqual(expect.stringContaining(warning))
      expect(sim.of(id).health().ready).toBe(false)

      faults.clear()
      await sim.until(() => sim.of(id).health().ready && sim.leader.health().missingNonVoters === undefined)
    },
  )

  it.each([
    ['spare', 'disk'],
    ['spare', 'apply'],
    ['diskless process', 'apply'],
    ['diskless process', 'link'],
  ] as const)(
    'a %s whose %s stalls loses its lead() role and is reported by every process, but stays a member',
    async (kind, fault) => {
      await sim.bootstrap(['a', 'b', 'c'], faulty)
      await sim.add('d', { ...faulty('d'), ...(kind !== 'spare' && { storage: undefined }) })
      await holdRole('d')

      await inject('d', fault)
      await sim.run(2 * GONE_MS)

      expect(['a', 'b', 'c']).toContain(sim.leader.leaderOf('mailer'))
      const text = "3 of 3 voters answer: one more may fail. Missing non-voters: 'd'"
      for (const other of othersThan('d')) expect(other.health()).toMatchObject({ missingNonVoters: ['d'], text })
      expect(sim.of('d').health().text).toMatch(/^This process hears a leader, but applies no entries/)
      expect(sim.members).toContain('d')
    },
  )

  it('a follower whose link loses only the first message of a long backlog is replaced, and later catches up', async () => {
    await sim.bootstrap(['a', 'b', 'c'], faulty)
    await sim.add('spare', faulty('spare'))
    const [id = ''] = sim.followers
    await inject(id, 'link')

    for (let count = 0; count < 100; count++) await sim.settled(sim.leader.state('app').propose('x'.repeat(500)))

    await sim.until(() => sim.voters.includes('spare') && !sim.voters.includes(id))
    faults.clear()
    await sim.until(() => sim.of(id).health().ready)
  })

  it('a follower that still applies entries, but is far behind, loses its lead() role and is listed as missing in health()', async () => {
    await sim.bootstrap(['a', 'b', 'c'], faulty)
    const [id = ''] = sim.followers
    await holdRole(id)
    faults.set(id, 'slow apply')

    await sim.settled(Promise.all(Array.from({ length: 100 }, () => sim.leader.state('app').propose('x'))))

    await sim.until(() => ![id, null].includes(sim.leader.leaderOf('mailer')), 3 * ALIVE_MS)
    await sim.until(() => sim.leader.health().missing.includes(id), 2 * ALIVE_MS)
    await sim.run(2 * ALIVE_MS)
    expect(sim.leader.health().missing).toEqual([id])
  })

  it('a leader whose state machine hangs does not log healthy processes as dead or stalled', async () => {
    await sim.bootstrap(['a', 'b', 'c'], faulty)
    const { id } = sim.leader.node

    await inject(id, 'apply')
    await sim.run(2 * GONE_MS)

    expect(
      sim.warnings.filter((line) => line.startsWith(id) && /was silent for too long|is reachable but/.test(line)),
    ).toEqual([])
  })

  it('a process that is preferred as leader, but stalls whenever it leads, waits longer each time before it leads again', async () => {
    await sim.bootstrap(['a', 'b', 'c'], (id) => ({ ...faulty(id), ...(id === 'c' && { leadership: 'prefer' }) }))
    const waits: number[] = []
    for (let round = 0; round < 3; round++) {
      const since = sim.clock.now()
      await sim.until(() => sim.leader.node.id === 'c', 20 * ALIVE_MS)
      waits.push(Math.floor((sim.clock.now() - since) / ALIVE_MS))
      await inject('c', 'disk')
      await sim.until(() => sim.leader.node.id !== 'c')
      faults.clear()
    }
    expect(waits.slice(1)).toEqual([4, 16])
  })
})

describe('a process that is slow', () => {
  it('no voter is demoted while the disks of all voters are slow, even if a non-voter with a fast disk is available', async () => {
    await sim.bootstrap(['a', 'b', 'c'], faulty)
    await sim.add('spare', faulty('spare'))
    for (const id of ['a', 'b', 'c']) writeMs.set(id, 1.5 * ALIVE_MS)
    const seen = new Set<string>()
    sim.of('spare').node.on('configuration', ({ members }) => seen.add(JSON.stringify(members)))
    await sim.run(5 * GONE_MS)
    writeMs.clear()
    await sim.run(GONE_MS)
    expect([...seen]).toEqual([])
  })

  it('a voter with a longer aliveMs than the leader is not reported as stalled, and keeps its vote', async () => {
    await sim.bootstrap(['a', 'b', 'c'], (id) => (id === 'c' ? { aliveMs: 12 * ALIVE_MS, leadership: 'avoid' } : {}))
    await sim.add('spare')
    await sim.run(2 * GONE_MS)
    expect([sim.voters, sim.warnings.filter((text) => text.includes('is reachable'))]).toEqual([['a', 'b', 'c'], []])
  })

  it('a killed voter is not reported as stalled, even if the leader takes almost aliveMs to notice that it is down', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    for (const { node } of sim.running.values()) node.reconfigure({ electionTimeoutMs: ALIVE_MS / 2 })
    await sim.run(250)
    await sim.kill(sim.followers[0]!)
    await sim.run(GONE_MS)
    expect(sim.warnings.filter((text) => text.includes('is reachable'))).toEqual([])
  })

  it('a voter that lags but advances keeps its vote and stays registered', async () => {
    await sim.bootstrap(['a', 'b', 'c'], faulty)
    await sim.add('spare', faulty('spare'))
    const [id = ''] = sim.followers
    writeMs.set(id, 0.6 * ALIVE_MS)
    await sim.run(3 * GONE_MS)
    expect([sim.voters, sim.leader.health().missing]).toEqual([['a', 'b', 'c'], []])
  })

  it('a voter that receives a snapshot for longer than the grace period keeps its vote', async () => {
    sim = new ProcessCluster({ snapshot: { everyEntries: 10, trailingEntries: 0 } })
    await sim.bootstrap(['a', 'b', 'c'], faulty)
    await sim.add('spare', faulty('spare'))
    const [id = ''] = sim.followers
    const large = sim.leader.map('large')
    await sim.kill(id)
    await sim.run(500)
    for (let key = 0; key < 12; key++) await sim.settled(large.set(String(key), new Uint8Array(20_000)))
    const { states, voters } = faulty(id)
    const transport = sim.network.transport(id)
    const send = transport.send.bind(transport)
    const slow: Transport['send'] = (to, message, ...more) => {
      if (message.type !== 'installSnapshotResponse') return send(to, message, ...more)
      sim.clock.schedule(sim.clock.now() + SNAPSHOT_ANSWER_MS, () => send(to, message, ...more))
    }
    sim.leader.node.reconfigure({ limits: { snapshotChunkBytes: 4_096 } })
    const beganAt = sim.clock.now()

    const back = await sim.open(id, { states, voters, transport: Object.assign(transport, { send: slow }) })
    await sim.until(() => back.health().ready || !sim.voters.includes(id), 60 * ALIVE_MS)

    expect(sim.clock.now() - beganAt).toBeGreaterThan(GONE_MS + ALIVE_MS)
    expect(sim.voters).toContain(id)
  })

  it('a diskless process on a slow link is not removed before its first response arrives', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.run(2 * GONE_MS)
    const memberCounts: number[] = []
    sim.leader.node.on('configuration', ({ members }) => void memberCounts.push(members.length))
    const transport = sim.network.transport('pod')
    const send = transport.send.bind(transport)
    const slow: Transport['send'] = (to, message) =>
      void sim.clock.schedule(sim.clock.now() + ALIVE_MS / 2, () => send(to, message))

    await sim.open('pod', { storage: undefined, transport: Object.assign(transport, { send: slow }) })
    await sim.run(GONE_MS)

    expect(new Set(memberCounts)).toEqual(new Set([4]))
  })
})
