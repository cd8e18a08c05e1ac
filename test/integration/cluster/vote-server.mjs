// A server that runs alongside `helios-raft vote`, for vote.long.test.ts: `vote-server.mjs OPTIONS [STATE]`. It handles
// each request with a write.
import { createServer } from 'node:http'
import { openCluster } from 'helios-raft/cluster'

const [options, name] = process.argv.slice(2)
const machine = { apply: () => 'applied', async *snapshot() {}, async restore() {} }
const states = name === undefined ? {} : { [name]: machine }
const cluster = await openCluster({ ...JSON.parse(options), states, signals: true })

async function answer(url) {
  if (url === '/status') return cluster.node.status()
  if (url === '/state') return cluster.state(name).propose(1)
  await cluster.map('counts').update('writes', (count = 0) => count + 1)
  return cluster.map('counts').get('writes')
}

createServer(async ({ url }, response) => {
  const [status, value] = await answer(url).then(
    (result) => [200, result],
    (error) => [503, error.message],
  )
  response.writeHead(status).end(JSON.stringify(value))
}).listen(8080)
