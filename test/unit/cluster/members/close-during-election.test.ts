// A voter closes, and the leader crashes before it has replaced that voter with the spare. The closing voter must
// outlast the election, because the next leader needs its vote.
// @module-tag slow
import type { Transport } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ALIVE_MS, ProcessCluster } from '../process-cluster.js'

/** How long `close()` normally waits for a spare to be promoted. */
const VOTE_TRANSFER_MS = 2_000

let sim: ProcessCluster
/** The only voter whose pre-votes are sent, so that a test decides who is elected, and when. */
let candidate: string | null
/** For each link, a function that sends its latest withheld pre-vote. */
let withheld: Map<string, () => void>

beforeEach(() => {
  sim = new ProcessCluster()
  withheld = new Map()
})
afterEach(() => sim.stop())

describe('a voter that closes during an election', () => {
  it('a closing voter waits for its spare although the spare seems silent during a long election', async () => {
    const closing = await closeAndCrashLeader()

    // Without a leader, none of the spare's heartbeats reaches the log.
    await sim.run(ALIVE_MS)
    expect(sim.of('c').node.status().leader).toBeNull()
    expect(closing.isClosed).toBe(false)

    await elect('b')
    await sim.until(() => closing.isClosed)
    expect(sim.voters).toEqual(['a', 'b', 'spare'])
    // With a and c gone, this write needs the spare's vote.
    await sim.settled(sim.of('b').map('m').set('k', 1))
    expect(sim.of('b').map('m').get('k')).toBe(1)
  })

  it('a closing voter extends its wait for a spare if a leader was elected just before the wait would end', async () => {
    const closing = await closeAndCrashLeader()
    const runUntil = (ms: number): Promise<void> => sim.run(closing.startedAt + ms - sim.clock.now())
    await sim.open('a', { transport: transportOf('a') })

    // The new leader can't promote the spare before it has heard from it.
    await runUntil(VOTE_TRANSFER_MS - 150)
    sim.network.cut('spare', 'b')
    await elect('b')
    await runUntil(VOTE_TRANSFER_MS + 100)
    expect(sim.voters).toEqual(['a', 'b', 'c'])
    expect(closing.isClosed).toBe(false)

    sim.network.heal()
    await sim.until(() => closing.isClosed)
    expect(sim.voters).toEqual(['a', 'b', 'spare'])
  })
})

/** Starts the voters a, b and c and a spare. Then c begins to close, and the leader a crashes without replacing it. */
async function closeAndCrashLeader(): Promise<{ readonly startedAt: number; readonly isClosed: boolean }> {
  candidate = 'a'
  await sim.bootstrap(['a', 'b', 'c'], (id) => ({ transport: transportOf(id) }))
  await sim.makeLeader('a')
  await sim.add('spare')
  candidate = null
  sim.leader.node.changeMembership = () => Promise.reject(new Error('the leader is about to crash'))

  const closed = sim.of('c').close()
  // The wait for the spare starts once c has deregistered.
  await sim.until(() => sim.leader.health().missing.includes('c'))
  const closing = { startedAt: sim.clock.now(), isClosed: false }
  void closed.then(() => (closing.isClosed = true))
  await sim.run(100)
  await sim.kill('a')
  return closing
}

async function elect(id: string): Promise<void> {
  candidate = id
  for (const [link, send] of withheld) if (link.startsWith(`${id}>`)) send()
  await sim.until(() => sim.of(id).node.isLeader)
}

function transportOf(id: string): Transport {
  const transport = sim.network.transport(id)
  const send = transport.send.bind(transport)
  transport.send = (to, message) => {
    if (message.type !== 'preVote' || id === candidate) send(to, message)
    else withheld.set(`${id}>${to.id}`, () => send(to, message))
  }
  return transport
}
