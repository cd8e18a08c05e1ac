// One scheduler process: `scheduler-main.js ID DIRECTORY MEMBERS`. The process that holds the role starts the runs. A run writes its name
// to a file, which represents a job's effect on the outside world.
import { appendFileSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { consoleLogger, presets } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'

/** How often each job runs, ms. */
const JOBS = { mail: 50, bill: 120 }
const WORK_MS = 10

const [id = '', directory = '', members = ''] = process.argv.slice(2)
// Exit with the parent, so that this process isn't orphaned.
process.on('disconnect', () => process.exit())
// Freezes with all its work in progress, as in a long garbage collection, until the parent writes something.
process.on('message', () => void readSync(0, new Uint8Array(1)))

const cluster = await openCluster({
  id,
  members: JSON.parse(members) as Record<string, string>,
  directory,
  signals: true,
  // How soon another process takes over: short, to keep the example quick.
  aliveMs: 1_000,
  node: { ...presets.lan, logger: consoleLogger('error') },
})
cluster.lead('scheduler', async ({ signal }) => {
  for (; !signal.aborted; await wait(10)) {
    for (const [job, everyMs] of Object.entries(JOBS)) {
      // Holding the role is not enough: after a pause another process may hold it without this one knowing. `once` checks.
      const run = `${job} ${Math.floor(Date.now() / everyMs)}`
      await cluster.once(run, { forMs: 600_000 }, () => work(run))
    }
  }
})

async function work(run: string): Promise<void> {
  appendFileSync(join(directory, 'runs'), `${run}\n`)
  process.send?.('began')
  await wait(WORK_MS)
  process.send?.('ended')
}
