// What the status page concludes from one node's status, and which form it answers in.
import { statusPage } from 'helios-raft/status-page'
import { afterEach, expect, test } from 'vitest'
import { Recorder } from '../../../src/status-page/recorder.js'
import { startCluster, stopAllClusters } from '../node/diagnosis/clusters.js'
import { renderPage, requestPage } from './page-client.js'

afterEach(stopAllClusters)

test("the status page doesn't date the silence of a new member before it was added", { tags: 'slow' }, async () => {
  const cluster = await startCluster()
  const node = cluster.node('b')
  const recorder = new Recorder(node, cluster.clock)
  await Promise.all([cluster.leader.transferLeadership('b'), cluster.clock.run(1_000)])
  const addedAt = cluster.clock.wallTime()
  node.addMember({ id: 'd', address: 'd', suffrage: 'learner' }).catch(() => {})
  await cluster.clock.run(3_000)
  const event = recorder.timeline.events.find(({ text }) => text.startsWith("'d' did not answer"))
  expect(event?.atMs).toBeGreaterThanOrEqual(addedAt)
})

test("the status page of a node with free disk space reports that other voters' disks refuse writes", async () => {
  const { leader } = await startCluster()
  const status = { ...leader.status(), diskSpace: { level: 'ok', refusesAdditions: true } as never }
  const { words } = await renderPage({ id: leader.id, on: leader.on.bind(leader), status: () => status })
  expect(words).toContain('Error: Commands that add data are refused')
})

test.each([
  ['text/html;q=0.1, Application/JSON', 'application/json'],
  ['application/json, text/html', 'application/json'],
  ['application/json; q=0.5, text/html', 'text/html'],
  ['application/json;q=0', 'text/html'],
])('the status page answers Accept: %s with %s', async (accept, type) => {
  const { leader } = await startCluster()
  const { headers } = await requestPage(statusPage(leader), { headers: { accept } })
  expect(headers['content-type']).toContain(type)
})
