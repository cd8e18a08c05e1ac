// What the Socket.IO adapter does when the application's code throws, in virtual time.
import { socketIoAdapter } from 'helios-raft/cluster'
import { ClusterAdapterWithHeartbeat } from 'socket.io-adapter'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'
import { recordWarnings } from '../../../support/process-warnings.js'

let sim: EngineCluster
let adapters: ClusterAdapterWithHeartbeat[]

beforeEach(async () => {
  sim = new EngineCluster()
  adapters = []
  await sim.startAll()
  // Report every peer as connected, because the in-memory network emits no connection events.
  for (const one of 'abc') for (const other of 'abc'.replace(one, '')) sim.network.local(one).peerStatus(other, 'up')
})
afterEach(async () => {
  for (const adapter of adapters) adapter.close()
  vi.restoreAllMocks()
  await sim.stop()
})

function adapterIn({ cluster }: Process, onEmit: (packet: unknown[]) => void = () => {}): ClusterAdapterWithHeartbeat {
  const namespace = { name: '/', server: {}, _onServerSideEmit: onEmit }
  const adapter = socketIoAdapter(cluster, ClusterAdapterWithHeartbeat)(namespace)
  adapters.push(adapter)
  return adapter
}

it("the Socket.IO adapter logs a listener's error on one line, even if the error message contains a newline", async () => {
  const warnings = recordWarnings()
  adapterIn(sim.leader, ([text]) => {
    throw new Error(`unknown command ${text}`)
  })
  await adapterIn(sim.followers[0]!).serverSideEmit(['x\n[INFO] raft: forged'])
  await sim.runUntil(() => warnings.length > 0)
  expect(warnings[0]).toMatch(/^[^\n]*unknown command x[^\n]*forged$/)
})

it('the Socket.IO adapter keeps sending after a serverSideEmit that waited for the other servers has failed', {
  tags: 'slow',
}, async () => {
  const heard: unknown[] = []
  const adapter = adapterIn(sim.leader)
  for (const follower of sim.followers) adapterIn(follower, ([text]) => heard.push(text))
  vi.spyOn(ClusterAdapterWithHeartbeat.prototype, 'serverSideEmit').mockRejectedValueOnce(
    new Error('the callback threw'),
  )
  const emits = [adapter.serverSideEmit(['question', () => {}]), adapter.serverSideEmit(['next'])]
  expect(await sim.settled(Promise.allSettled(emits))).toMatchObject([{ status: 'rejected' }, { status: 'fulfilled' }])
  await sim.runUntil(() => heard.length === 2)
  expect(heard).toEqual(['next', 'next'])
})
