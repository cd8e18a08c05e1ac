// One process of a cluster with a node-cron job that runs every second. Prints events as JSON lines. A run takes 250
// ms, except that the first run after a SIGUSR2 never finishes.
import cron from 'node-cron'
import { openCluster, runCoordinator } from 'helios-raft/cluster'

const [id, members, directory] = process.argv.slice(2)
const say = (event) => console.log(JSON.stringify(event))
const timings = { electionTimeoutMs: 300, heartbeatIntervalMs: 60 }
const cluster = await openCluster({ id, members: JSON.parse(members), directory, aliveMs: 1000, node: timings })
cron.setRunCoordinator(
  runCoordinator(cluster, {
    tasks: cron.getTasks,
    onLost: ({ date, reason }) => say({ lost: date.getTime(), reason }),
  }),
)
let isNextStuck = false
process.on('SIGUSR2', () => (isNextStuck = true))
const job = async ({ date }) => {
  const isStuck = isNextStuck
  isNextStuck = false
  say({ begun: date.getTime(), isStuck })
  await new Promise((resolve) => isStuck || setTimeout(resolve, 250))
  say({ ended: date.getTime() })
}
const ignore = () => undefined
const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore }
cron.schedule('* * * * * *', job, { name: 'mail', distributed: true, logger })
cluster.node.on('role', ({ role }) => say({ role }))
say({ role: cluster.node.status().role })
