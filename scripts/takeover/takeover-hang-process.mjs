// One process of `npm run takeover -- --hang`. It competes for a role that only one process may hold at a time, and
// reports when it gains and loses the role. On request, its log writes hang as on a frozen disk.
import { openCluster } from '../../dist/cluster/index.js'
import { walStorage } from '../../dist/stores/wal/index.js'

const { id, members, directory } = JSON.parse(process.argv[2])
const storage = walStorage({ directory })
const write = storage.logStore.write.bind(storage.logStore)
let hang = null
storage.logStore.write = (batch) => (hang === null ? write(batch) : hang.ended.then(() => write(batch)))

const cluster = await openCluster({ id, members, storage })
cluster.lead('mailer', async ({ signal }) => {
  process.send({ type: 'began', at: Date.now() })
  await new Promise((resolve) => signal.addEventListener('abort', resolve))
  process.send({ type: 'ended', at: Date.now() })
})
// Always have a write in flight. When the disk hangs, that write blocks the process's session, so the process can't
// release its role. This is the worst case for a takeover.
const writeNow = () => cluster.map('writes').set(id, Date.now())
setInterval(() => writeNow().catch(() => {}), 500)
setInterval(
  () => process.send({ type: 'state', isReady: cluster.health().ready, isLeader: cluster.node.isLeader }),
  100,
)

process.on('disconnect', () => process.exit())
process.on('message', ({ type, to }) => {
  if (type === 'transfer') cluster.node.transferLeadership(to).catch(() => {})
  else if (type === 'hang') {
    hang = {}
    hang.ended = new Promise((resolve) => (hang.end = resolve))
  } else {
    hang.end()
    hang = null
  }
})
