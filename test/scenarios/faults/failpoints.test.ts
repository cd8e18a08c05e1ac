// One fault at a time in a cluster under load. No read may be stale, no acknowledged write may be lost, and every node
// must recover. The nodes are simulated, so a crash also discards whatever was not yet durable.
// @module-tag slow
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { HEALTHY_LINKS } from '../../../src/testing/world/link-faults.js'
import { type Failpoint, FailpointCluster, type Role } from './failpoint-cluster.js'

/** Longer than any election timeout, so that a faulty leader is replaced. */
const FAULT_MS = 1_000
const ROLES: readonly Role[] = ['leader', 'follower']
const WRITE_FAILPOINTS: readonly Failpoint[] = ['before a log write', 'after a log write']

const forBothRoles = (failpoints: readonly Failpoint[]) =>
  ROLES.flatMap((role) => failpoints.map((failpoint) => [role, failpoint] as const))

let sim: FailpointCluster
beforeEach(async () => {
  sim = new FailpointCluster()
  await sim.start()
})
afterEach(() => sim.cluster.release())

describe('a fault of one node', () => {
  // Parity: E robustness panic before save; E robustness panic after save; E robustness panic before leader send
  // Parity: E robustness panic before follower send
  it.each(forBothRoles([...WRITE_FAILPOINTS, 'before it sends or acknowledges entries']))(
    'a cluster stays linearizable and recovers when a %s crashes %s',
    async (role, failpoint) => {
      const node = sim.idOf(role)
      sim.arm(node, failpoint, () => sim.cluster.inject({ type: 'crash', node }))
      expect(await sim.runLoad(FAULT_MS)).toBeGreaterThan(0)
      sim.cluster.inject({ type: 'restart', node })
      await sim.expectRecovery()
    },
  )

  // Parity: E robustness sleep before save; E robustness sleep after save
  it.each(forBothRoles(WRITE_FAILPOINTS))(
    "a cluster stays linearizable and recovers when a %s's store stalls %s",
    async (role, failpoint) => {
      let resume = (): void => undefined
      sim.arm(sim.idOf(role), failpoint, () => new Promise<void>((resolve) => (resume = resolve)))
      expect(await sim.runLoad(FAULT_MS)).toBeGreaterThan(0)
      resume()
      await sim.expectRecovery()
    },
  )

  // Parity: E robustness blackhole
  it.each(ROLES)('a cluster stays linearizable and recovers when all traffic of a %s is dropped', async (role) => {
    const node = sim.idOf(role)
    const others = sim.cluster.ids.filter((id) => id !== node)
    sim.cluster.inject({ type: 'partition', groups: [[node], others] })
    expect(await sim.runLoad(FAULT_MS)).toBeGreaterThan(0)
    sim.cluster.inject({ type: 'heal' })
    await sim.expectRecovery()
  })
})

describe('a fault of every link', () => {
  // Parity: E robustness delay 75+-50 ms; E robustness drop 50 %
  it.each([
    ['delay messages by 25 to 125 ms', { latencyMs: [25, 125] }],
    ['lose half of the messages', { lossRatio: 0.5 }],
  ] as const)('a cluster stays linearizable and recovers when its links %s', async (_, fault) => {
    sim.cluster.setLinks({ ...HEALTHY_LINKS, ...fault })
    await sim.runLoad(FAULT_MS)
    sim.cluster.setLinks(HEALTHY_LINKS)
    await sim.expectRecovery()
  })
})
