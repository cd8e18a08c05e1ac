// The ids and errors of failed jobs can contain secrets, so the status page shows them only with `details`.
// @module-tag slow
import { statusPage } from 'helios-raft/status-page'
import { expect, it } from 'vitest'
import { add, produceIn, sim, useCluster, work } from '../bullmq/bullmq-cluster.js'
import { requestPage } from './page-client.js'

useCluster()
const SECRETS = ['ada@example.com', 'bob@example.com', 'PASSWORD-1', 'PASSWORD-2']
const secretsIn = ({ body }: { readonly body: string }): string[] => SECRETS.filter((text) => body.includes(text))

it("the status page shows failed jobs' ids and errors only with details, and its JSON never does", async () => {
  const { cluster } = sim.leader
  cluster.queue('own').work(() => Promise.reject(new Error('PASSWORD-1')))
  produceIn(sim.leader)
  work(sim.leader, () => Promise.reject(new Error('PASSWORD-2')))
  await sim.settled(cluster.queue('own').add(1, { id: 'ada@example.com', attempts: 1 }))
  await add('mail', { jobId: 'bob@example.com' })
  await sim.run(1_000)
  expect(secretsIn(await requestPage(statusPage(cluster, { details: true })))).toEqual(SECRETS)
  const page = await requestPage(statusPage(cluster))
  expect(page.words).toMatch(/2 jobs have failed.* own Job hidden Failed .* hidden without the option details/)
  expect(secretsIn(page)).toEqual([])
  expect(secretsIn(await requestPage(statusPage(cluster), { headers: { accept: 'application/json' } }))).toEqual([])
})
