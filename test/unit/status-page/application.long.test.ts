// Tests the roles, locks, queues and budgets on a cluster's status page.
import { statusPage } from 'helios-raft/status-page'
import { describe, expect, it } from 'vitest'
import { add, produceIn, sim, useCluster, work } from '../bullmq/bullmq-cluster.js'
import { requestPage } from './page-client.js'

useCluster()
const pageOf = ({ cluster } = sim.leader) => requestPage(statusPage(cluster))
const HOSTILE = '<img src=x onerror=alert(1)>'

describe('the status page of a cluster', () => {
  it('the status page shows who holds a role and for how long, and flags an unreachable holder', async () => {
    const [holder, standby] = sim.followers
    holder!.cluster.lead(HOSTILE, () => {})
    await sim.run(200)
    standby!.cluster.lead(HOSTILE, () => {})
    await sim.run(120_000)
    const { words, body } = await pageOf()
    expect(words).toContain(`${HOSTILE} Held by ${holder!.id} For 2 min On standby 1`)
    expect([body.includes('<img'), words.includes('In the application')]).toEqual([false, false])
    sim.cutOff(holder!)
    await sim.run(1_200)
    expect((await pageOf()).words).toMatch(/1 role is held by a missing process.* Held by \w , silent/)
  })

  it('the status page lists contended locks first, and counts the locks that it omits', async () => {
    const { cluster } = sim.leader
    for (let at = 0; at < 25; at++) await sim.settled(cluster.lock(`lock ${at}`).tryAcquire())
    cluster
      .lock('lock 24')
      .run(() => {})
      .catch(() => {})
    await sim.run(100)
    expect((await pageOf()).words).toMatch(/Waiting lock 24 .*? Waiting 1 lock 0 .* lock 18 .* and 5 more locks/)
  })

  it('the status page shows cluster and BullMQ queues with their oldest job and latest errors, but no job data', async () => {
    const mails = sim.leader.cluster.queue('own')
    const worker = mails.work(() => Promise.reject(new Error(`no route ${HOSTILE}`)))
    produceIn(sim.leader)
    const bullWorker = work(sim.leader, () => Promise.reject(new Error('mailbox full')))
    await sim.settled(mails.add('secret', { id: 'first', attempts: 1 }))
    await sim.run(1_000)
    await add('secret')
    await sim.run(1_000)
    await sim.settled(Promise.all([worker.stop(), bullWorker.close()]))
    await sim.settled(mails.add('secret'))
    await add('secret')
    await sim.run(190_000)
    const { words, body } = await requestPage(statusPage(sim.leader.cluster, { details: true }))
    expect(words).toContain('2 queues have waiting jobs and no worker 2 jobs have failed')
    expect(words).toMatch(
      /own Workers none .*? Waiting 1 oldest 3 min .* mails BullMQ Workers none .*? Waiting 1 oldest 3 min/,
    )
    expect(words).toContain(`Error mailbox full own Job first Failed 3 min ago Error no route ${HOSTILE}`)
    expect([body.includes('secret'), body.includes('<img')]).toEqual([false, false])
  })

  it('the status page warns of a nearly full budget, and shows no budgets if it is given a RaftNode instead of a cluster', async () => {
    const { state, cluster, node } = sim.leader
    const limits = { ...state.limits, mapBytes: 10_000 }
    Object.defineProperty(state, 'limits', { value: limits })
    await sim.settled(cluster.map('settings').set('key', 'x'.repeat(9_000)))
    expect((await pageOf()).words).toMatch(/The budget maps is 90% full.* maps Full 90% Used/)
    expect((await requestPage(statusPage(node))).words).not.toContain('udget')
  })

  it("the status page doesn't call a cluster healthy while a budget refuses writes", async () => {
    for (const { state } of [sim.leader, ...sim.followers]) {
      Object.defineProperty(state, 'limits', { value: { ...state.limits, mapBytes: 10_000 } })
    }
    const map = sim.leader.cluster.map('settings')
    await sim.settled(map.set('key', 'x'.repeat(9_000)))
    expect((await pageOf()).words).toContain('The cluster is healthy')
    await sim.settled(expect(map.set('more', 'x'.repeat(2_000))).rejects.toThrow('mapBytes'))
    expect((await pageOf()).words).toMatch(/needs attention.* Error: The budget maps has refused writes/)
    await sim.settled(map.delete('key'))
    expect((await pageOf()).words).toContain('The cluster is healthy')
  })
})
