// The program that both kinds of pods in app.yaml run. Pods that get the argument `core` are voters with a persistent
// disk.
import { createServer } from 'node:http'
import { isIPv6 } from 'node:net'
import { hostname } from 'node:os'
import { openCluster } from 'helios-raft/cluster'

const pod = hostname()
const { POD_IP, ZONE } = process.env
const core = {
  id: pod,
  members: { 'core-0': 'core-0.core:7100', 'core-1': 'core-1.core:7100', 'core-2': 'core-2.core:7100' },
  listen: `${pod}.core:7100`,
  directory: '/data',
  zone: ZONE || undefined,
}
const cluster = await openCluster({
  join: 'core:7100', // resolves to all core pods
  listen: isIPv6(POD_IP) ? `[${POD_IP}]:7100` : `${POD_IP}:7100`,
  secret: { file: '/secret/cluster' },
  signals: () => new Promise((done) => server.close(done)), // finish requests first
  ...(process.argv[2] === 'core' && core),
})
cluster.lead('mailer', () => console.log(`${pod} sends the mail`))
const visits = cluster.map('visits')

async function answer({ method, url }) {
  if (url === '/healthz') return [cluster.node.status().role === 'failed' ? 503 : 200]
  if (url === '/readyz') return [cluster.health().ready ? 200 : 503, cluster.health().text]
  if (method === 'POST') await visits.update(url, (count = 0) => count + 1)
  else await cluster.sync()
  return [200, String(visits.get(url) ?? 0)]
}

const server = createServer(async (request, response) => {
  const [status, text] = await answer(request).catch((error) => [503, error.message])
  response.writeHead(status, server.listening ? {} : { connection: 'close' }).end(text)
}).listen(8080)
