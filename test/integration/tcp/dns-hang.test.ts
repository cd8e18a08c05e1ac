// A cluster whose members use host names, when DNS lookups start to hang.
// @module-tag slow
import dns from 'node:dns'
import { memoryStorage, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { afterEach, expect, it } from 'vitest'
import { Counter } from '../../support/counter.js'
import { PacedClock } from '../../support/paced-clock.js'

const lookup = dns.lookup
const open: RaftNode<number, number>[] = []
afterEach(async () => {
  dns.lookup = lookup
  await Promise.all(open.splice(0).map((node) => node.stop()))
})

it('the cluster commits promptly after its leader stops, even while DNS lookups hang', async () => {
  const clock = new PacedClock()
  const ids = ['a', 'b', 'c']
  const transports = ids.map(() => new TcpTransport({ listen: 'localhost:0' }))
  const addresses = await Promise.all(transports.map((transport) => transport.listen()))
  const bootstrap = ids.map((id, place) => ({ id, address: addresses[place] ?? '' }))
  for (const [place, id] of ids.entries()) {
    const transport = transports[place]!
    open.push(
      new RaftNode<number, number>({
        id,
        stateMachine: new Counter(),
        transport,
        bootstrap,
        clock,
        ...memoryStorage(),
      }),
    )
  }
  await Promise.all(open.map((node) => node.start()))
  await Promise.all(open.map((node) => node.ready()))
  const leader = open.find((node) => node.isLeader)!
  await leader.propose(1)
  dns.lookup = (() => undefined) as unknown as typeof dns.lookup
  await leader.stop({ transferMs: 0 })
  const [next] = open.filter((node) => node !== leader)
  for (let count = 0; count < 50; count += 1) await next!.propose(1, { timeoutMs: 5000 })
  expect((await next!.propose(1)).result).toBe(52)
})
