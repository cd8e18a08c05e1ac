// Serves the status page of an `openCluster` application from every process. The processes share their page addresses
// in a map. Put the cluster-options.mjs of docs/reference/cluster.md next to this file, run
// `npx --no -- helios-raft try web.mjs`, open a printed address, and type `kill a`.
import { createServer } from 'node:http'
import { openCluster } from 'helios-raft/cluster'
import { statusPage } from 'helios-raft/status-page'
import { options } from './cluster-options.mjs'

const cluster = await openCluster(options)
const pages = cluster.map('pages')
const others = ({ members, signal }) =>
  members.map(async ({ id }) => {
    const answer = await fetch(pages.get(id), { headers: { Accept: 'application/json' }, signal })
    return answer.json()
  })
createServer(statusPage(cluster, { others })).listen(process.env.PORT, '127.0.0.1')

await cluster.node.ready()
const address = `http://127.0.0.1:${process.env.PORT}/` // as the others reach it
await pages.set(cluster.node.id, address).catch(console.warn)
console.log(address)
