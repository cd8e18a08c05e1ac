// Runs in a loopback-only network namespace: two nodes bootstrap a cluster over IPv6, and a third joins. All listen on
// a port without a host. Prints the replies that clients get, as JSON.
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { RespClient } from '../../dist/resp/resp-client.js'

const SERVER = fileURLToPath(new URL('../../bin/helios-atlasd.js', import.meta.url))
const CLUSTER_FLAGS = ['--raft-peers=n2:[::1]:7002', '--raft-peers=n1:[::1]:7001', '--raft-join=[::1]:6001']

for (const [at, clusterFlag] of CLUSTER_FLAGS.entries()) {
  const n = at + 1
  const raft = [
    `--raft-node-id=n${n}`,
    `--raft-addr=[::1]:700${n}`,
    `--raft-listen=:700${n}`,
    clusterFlag,
    '--insecure',
  ]
  const rest = [`--data-dir=${join(process.argv[2], `n${n}`)}`, `--listen=:600${n}`, '--follower-writes=moved']
  spawn(process.execPath, [SERVER, ...raft, ...rest], { stdio: ['ignore', 2, 2] })
}

/** Sends a command and returns the reply or the error message as a string. */
async function ask(host, ...command) {
  const client = await RespClient.connect(6003, host).catch(() => null)
  return String(await client?.call(...command).catch(({ message }) => message))
}

let moved = ''
while (!moved.includes('MOVED')) moved = await wait(100).then(() => ask('::1', 'SET', 'key', '1'))
const ends = await Promise.all(['::1', '127.0.0.1'].map((host) => ask(host, 'CLIENT', 'INFO')))
console.log(JSON.stringify({ moved, ends: ends.map((line) => /laddr=(\S+)/.exec(line)?.[1]) }))
// The nodes are killed when the PID namespace is destroyed.
process.exit()
