// One process in the first part of the demo: `demo-app.js ID OPTIONS`. It embeds the library to run a job in exactly
// one process, and uses nothing from Atlas KV.
import { setTimeout as sleep } from 'node:timers/promises'
import { type ClusterOptions, openCluster } from 'helios-raft/cluster'

const [id, options = '{}'] = process.argv.slice(2)
// Exit when the parent demo process exits, even if it is killed.
process.on('disconnect', () => process.exit())

const cluster = await openCluster({ id, ...(JSON.parse(options) as ClusterOptions) })
const counters = cluster.map<number>('counters')
cluster.lead('mailer', async ({ signal }) => {
  while (!signal.aborted) {
    // The counter is replicated, so the next process continues where this one stopped.
    const number = await counters.update('mails', (sent = 0) => sent + 1)
    process.stdout.write(`sends mail ${number}\n`)
    await sleep(500, null, { signal })
  }
})
