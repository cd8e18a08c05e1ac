// A digest that throws proves neither a difference nor an agreement.
// @module-tag slow
import { createStateMachine } from 'helios-raft'
import { expect, it, vi } from 'vitest'
import { ComparedCluster } from '../../../support/compared-cluster.js'
import { createRestarts } from '../replicated/restarts.js'

function createBank(rate = 1) {
  const digest = vi.fn(({ cents }: { cents: number }) => String(cents))
  const main = createStateMachine({
    initialState: { cents: 0 },
    apply: (state, cents: number) => (state.cents += cents * rate),
    digest,
  })
  return { main, digest }
}

function fail(): never {
  throw new Error('out of order')
}

it('members whose states differ keep refusing calls while their digests throw', async () => {
  const banks = { a: createBank(1), b: createBank(2), c: createBank(3) }
  const cluster = await new ComparedCluster('alone').start((id) => ({ main: banks[id as 'a'].main }))
  await cluster.propose(1)
  await cluster.rounds(1)
  banks.b.digest.mockImplementation(fail)
  banks.c.digest.mockImplementation(fail)
  await cluster.rounds(1)
  await expect(cluster.propose(1)).rejects.toMatchObject({ code: 'RAFT_DIVERGED' })
})

it('a new member with a wrong state answers no read because its digest throws once', async () => {
  const cluster = await new ComparedCluster('alone').start(() => ({ main: createBank().main }))
  await cluster.propose(1_000)
  const { main, digest } = createBank(0.9)
  digest.mockImplementationOnce(fail)
  await expect(cluster.replace('c', { main })).rejects.toThrow("differs from the voters'")
})

it('a cluster whose digests always throw starts and serves, and asks for few comparisons', async () => {
  const banks = { a: createBank(), b: createBank(), c: createBank() }
  for (const { digest } of Object.values(banks)) digest.mockImplementation(fail)
  const cluster = await new ComparedCluster('alone').start((id) => ({ main: banks[id as 'a'].main }))
  await cluster.rounds(1)
  expect(await cluster.propose(1)).toMatchObject({ result: 1 })
  expect(banks.a.digest.mock.calls.length).toBeLessThan(30)
  expect(cluster.alarms).toEqual([])
})

it('a digest that throws is reported without a logger', async () => {
  const { run, warnings } = createRestarts()
  const { main, digest } = createBank()
  digest.mockImplementation(fail)
  await run(main, 1)
  expect(warnings).toEqual([expect.stringContaining('Digest failed')])
})
