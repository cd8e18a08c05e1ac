// How many roles each process gets, and which running roles move for balance.
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { Grant, LeadOptions } from '../../../../src/cluster/types.js'
import { type Process, EngineCluster } from '../engine-cluster.js'

let sim: EngineCluster
let all: Process[]
let grants: Grant[]
beforeEach(async () => {
  sim = new EngineCluster()
  all = await sim.startAll()
  grants = []
})
afterEach(() => sim.stop())

function lead({ cluster }: Process, count: number, options?: LeadOptions): void {
  for (let at = 0; at < count; at++) cluster.lead(`tenant ${at}`, (held) => void grants.push(held), options)
}

const counts = (): number[] =>
  all.map(({ state, engine }) => state.parts.roles.countHeldBy(engine.liveness.registration!.process))

// Feature pair: roles, burst
it('300 roles that processes request 100 ms apart start within a second, once each and evenly spread', {
  tags: 'slow',
}, async () => {
  for (const process of all) {
    lead(process, 300)
    await sim.run(100)
  }
  await sim.run(700)
  expect([counts(), grants.length]).toEqual([[100, 100, 100], 300])
})

it('300 roles are spread over a process that requests them two seconds late, and start once each', {
  tags: 'slow',
}, async () => {
  for (const process of all.slice(0, 2)) lead(process, 300)
  await sim.run(2_000)
  lead(all[2]!, 300)
  await sim.run(900)
  expect([counts(), grants.length]).toEqual([[100, 100, 100], 300])
})

it('without other candidates, two roles start within a second, and all within four', { tags: 'slow' }, async () => {
  lead(all[0]!, 30)
  await sim.run(900)
  expect(grants).toHaveLength(2)
  await sim.run(3_000)
  expect(grants).toHaveLength(30)
})

it('a single free role starts without waiting for other candidates', async () => {
  lead(all[0]!, 1)
  await sim.run(100)
  expect(grants).toHaveLength(1)
})

it.each([
  { rebalance: undefined, expected: [15, 15, 0], moves: 0 },
  { rebalance: true, expected: [10, 10, 10], moves: 10 },
])(
  'with rebalance $rebalance, a late process leaves 30 running roles spread as $expected',
  { tags: 'slow' },
  async ({ rebalance, expected, moves }) => {
    for (const process of all.slice(0, 2)) lead(process, 30, { rebalance })
    await sim.run(4_000)
    lead(all[2]!, 30, { rebalance })
    await sim.run(5_000)
    const interrupted = grants.filter(({ signal }) => signal.aborted)
    expect([counts(), grants.length, interrupted.length]).toEqual([expected, 30 + moves, moves])
  },
)

it('with rebalance, roles stay put when the processes differ by one role', { tags: 'slow' }, async () => {
  for (const process of all) lead(process, 4, { rebalance: true })
  await sim.run(5_000)
  expect([counts().sort(), grants.length]).toEqual([[1, 1, 2], 4])
})

it('a role that is interrupted for balance moves only when its task has returned', { tags: 'slow' }, async () => {
  const ends: (() => void)[] = []
  const task = (): Promise<void> => new Promise((resolve) => ends.push(resolve))
  for (const role of ['tenant 0', 'tenant 1']) all[0]!.cluster.lead(role, task, { rebalance: true })
  await sim.runUntil(() => ends.length === 2)
  lead(all[1]!, 2)
  await sim.run(5_000)
  expect([grants.length, all[0]!.cluster.health().stuckRoles?.length]).toEqual([0, 1])
  for (const end of ends) end()
  await sim.run(100)
  expect(counts()).toEqual([1, 1, 0])
})

it.each([
  [{ rebalance: 'yes' }, "rebalance is 'yes': use true or false"],
  [{ balance: true }, "unknown option of lead 'balance'"],
])('lead refuses the options %j', (options, text) => {
  expect(() => lead(all[0]!, 1, options as never)).toThrow(text)
})

// Feature pair: roles, failing task
it('rebalance backs off from a process whose tasks fail, and gives it roles again once they work', {
  tags: 'slow',
}, async () => {
  let isBroken = true
  for (const process of all.slice(0, 2)) lead(process, 12, { rebalance: true })
  await sim.run(4_000)
  const task = () => (isBroken ? Promise.reject(new Error('no database')) : undefined)
  for (let at = 0; at < 12; at++) all[2]!.cluster.lead(`tenant ${at}`, task, { rebalance: true })
  // Two attempts, 6 aliveMs apart, and then none for 24 aliveMs.
  await sim.run(16_000)
  const { length: startCount } = grants
  await sim.run(24_000)
  expect([counts(), grants.length]).toEqual([[6, 6, 0], startCount])
  expect(grants.filter(({ signal }) => signal.aborted).length).toBeLessThanOrEqual(12)
  isBroken = false
  await sim.run(15_000)
  expect(counts()).toEqual([4, 4, 4])
})

it('new roles are spread over processes whose rebalanced roles were stopped', { tags: 'slow' }, async () => {
  const start = ({ cluster }: Process) =>
    Array.from({ length: 12 }, (_, at) => cluster.lead(`old ${at}`, () => {}, { rebalance: true }))
  const roles = start(all[0]!)
  await sim.run(5_000)
  roles.push(...all.slice(1).flatMap(start))
  await sim.run(2_500)
  await sim.settled(Promise.all(roles.map((role) => role.stop())))
  for (const process of all) lead(process, 12)
  await sim.run(4_000)
  expect(counts()).toEqual([4, 4, 4])
})
