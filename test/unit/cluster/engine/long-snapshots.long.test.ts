// Tests processes that wait for a snapshot, or restore one, for much longer than the failure detector's grace period.
import type { ClusterOptions } from 'helios-raft/cluster'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { CHUNK_BYTES, CHUNK_COUNT, SlowState } from '../../../support/slow-snapshots.js'
import { ALIVE_MS, GONE_MS, LONG_GONE_MS, ProcessCluster } from '../process-cluster.js'

/** The duration of a slow snapshot or restore: two minutes with the default `aliveMs`. */
const LONG_MS = 12 * ALIVE_MS

let sim: ProcessCluster
let states: Map<string, SlowState>

beforeEach(async () => {
  sim = new ProcessCluster({ snapshot: { everyEntries: 10, trailingEntries: 0 } })
  states = new Map()
  await sim.bootstrap(['a', 'b', 'c'], optionsOf)
  await sim.add('spare', optionsOf('spare'))
  await compactLog()
  // Wait until a checkpoint (a snapshot without the states on disk) has replaced the first full snapshot. Otherwise a
  // peer could receive that full snapshot instead of waiting for a new one.
  await sim.until(() => sim.leader.node.status().snapshotBytes < CHUNK_BYTES)
})
afterEach(() => sim.stop())

function stateOf(id: string): SlowState {
  const state = states.get(id) ?? new SlowState(sim.clock)
  states.set(id, state)
  return state
}

function optionsOf(id: string): ClusterOptions {
  return { states: { app: stateOf(id) }, voters: 3 }
}

async function compactLog(): Promise<void> {
  await sim.run(500)
  for (let count = 0; count < 30; count++) await sim.settled(sim.leader.state('app').propose('x'))
  await sim.run(200)
}

/** Kills a voter and leaves it so far behind that it needs a snapshot when it returns. Returns its id. */
async function leaveVoterBehind(): Promise<string> {
  const [id = ''] = sim.followers
  await sim.kill(id)
  await compactLog()
  return id
}

const stallWarnings = (): readonly string[] => sim.warnings.filter((line) => line.includes('is reachable but'))

describe('a process that needs a long snapshot', { timeout: 180_000 }, () => {
  it.each(['snapshot', 'restore'] as const)(
    'a voter that needs a snapshot keeps its vote and is not reported as stalled during a slow %s',
    async (work) => {
      const id = await leaveVoterBehind()
      stateOf(work === 'snapshot' ? sim.leader.node.id : id).takesMs[work] = LONG_MS / CHUNK_COUNT
      const beganAt = sim.clock.now()

      const back = await sim.open(id, optionsOf(id))
      await sim.until(() => back.health().ready || !sim.voters.includes(id), 2 * LONG_MS)

      expect(sim.voters).toContain(id)
      expect(sim.clock.now() - beganAt).toBeGreaterThan(LONG_MS)
      expect([stallWarnings(), stateOf(id).restoreCount]).toEqual([[], 1])
    },
  )

  it.each([
    ['with a disk', {}],
    ['without a disk', { storage: undefined }],
  ])(
    'a new process %s is added once and receives one snapshot, even if writing and restoring the snapshot are slow',
    async (_, more) => {
      const leader = stateOf(sim.leader.node.id)
      leader.takesMs.snapshot = stateOf('d').takesMs.restore = LONG_MS / CHUNK_COUNT
      leader.snapshotCount = 0
      const memberCounts = new Set<number>()
      sim.leader.node.on('configuration', ({ members }) => void memberCounts.add(members.length))

      const added = await sim.open('d', { ...optionsOf('d'), ...more })
      await sim.until(() => added.health().ready, 3 * LONG_MS)

      expect([leader.snapshotCount, stateOf('d').restoreCount, [...memberCounts]]).toEqual([1, 1, [5]])
      expect(sim.warnings.filter((line) => /is reachable but|Not added/.test(line))).toEqual([])
    },
  )

  it('a voter whose snapshot restore hangs is reported as stalled, and loses its vote after the grace period', async () => {
    const id = await leaveVoterBehind()
    stateOf(id).takesMs.restore = 1_000 * LONG_GONE_MS
    await sim.open(id, optionsOf(id))

    await sim.run(LONG_GONE_MS - ALIVE_MS)
    expect(sim.voters).toContain(id)
    await sim.until(() => !sim.voters.includes(id), 3 * GONE_MS)

    expect(stallWarnings()).toEqual([expect.stringContaining(`'${id}' is reachable but`)])
  })
})
