// Runs each tick of a node-cron 4 task on only one server. Try it with `npx --no -- helios-raft try node-cron.mjs`,
// then type `kill a`. The task needs a `name` and `distributed: true`. `runCoordinator` enforces node-cron's
// `noOverlap` across servers and detects missed runs. It is safe for a run to last longer than node-cron's
// `distributedLease`.
import { runCoordinator } from 'helios-raft/cluster'
import cron from 'node-cron'
import { cluster } from './cluster.mjs'

cron.setRunCoordinator(runCoordinator(cluster, { tasks: cron.getTasks }))
cron.schedule('* * * * * *', ({ date }) => console.log('bill', date.toISOString()), {
  name: 'billing',
  distributed: true,
})
