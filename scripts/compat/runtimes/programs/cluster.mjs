// Runs three `helios-raft/cluster` members on disk and TCP in one process, and checks that a lock is mutually
// exclusive. The argument is a directory.
import { createServer } from 'node:net'
import { openCluster } from 'helios-raft/cluster'
import { expect } from './counter.mjs'

const [, , directory] = process.argv
const servers = ['a', 'b', 'c'].map(() => createServer().listen(0, '127.0.0.1'))
await Promise.all(servers.map((server) => new Promise((resolve) => server.once('listening', resolve))))
const members = Object.fromEntries(servers.map((server, at) => ['abc'[at], `127.0.0.1:${server.address().port}`]))
await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))))

const clusters = await Promise.all(Object.keys(members).map((id) => openCluster({ id, members, directory })))
await Promise.all(clusters.map(({ node }) => node.ready()))
let holders = 0
let runs = 0
const task = async () => {
  expect(++holders, 1)
  await new Promise((resolve) => setTimeout(resolve, 20))
  holders -= 1
  runs += 1
}
await Promise.all(clusters.map((cluster) => cluster.lock('report').run({ waitMs: 20_000 }, task)))
expect(runs, 3)
await Promise.all(clusters.map((cluster) => cluster.close()))
console.log('ok')
