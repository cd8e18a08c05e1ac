// Runs Redis with an fsync before every reply, and two asynchronous in-memory replicas. This is the fastest
// configuration that a Redis client can consider durable.
import { spawnSync } from 'node:child_process'
import { freePorts } from '../../../test/support/free-addresses.js'
import { startPrograms } from './program-group.js'
import { RedisBenchmark } from './redis-benchmark.js'
import { pollUntil, serverInfo } from './server-info.js'
import { NODES, type SystemOptions, type System } from './system.js'

/** Keeps the replicas connected while all servers are paused. By default, replication times out after a minute. */
const LONG_REPL_TIMEOUT = ['--repl-timeout', '3600']
const DURABLE = ['--appendonly', 'yes', '--appendfsync', 'always']

export function startRedis(place: SystemOptions): Promise<System> {
  return startPrograms(place, async (group) => {
    const [primary = 0, ...replicas] = await freePorts(NODES)
    const start = (port: number, more: readonly string[]) => {
      const own = ['--port', String(port), '--dir', group.directory(`server-${port}`)]
      group.start({
        command: 'redis-server',
        args: [...own, '--bind', '127.0.0.1', '--save', '', ...LONG_REPL_TIMEOUT, ...more],
      })
    }
    start(primary, [...DURABLE, '--repl-diskless-sync-delay', '0'])
    for (const port of replicas) start(port, ['--replicaof', `127.0.0.1 ${primary}`])
    const areFollowing = async () => {
      const infos = await Promise.all(replicas.map((port) => serverInfo(port, 'replication')))
      return infos.every((info) => info?.get('master_link_status') === 'up') ? true : null
    }
    await pollUntil('the replicas of Redis have not caught up', areFollowing, () => group.checkAlive())
    const load = new RedisBenchmark()
    return { measure: (workload, seconds) => load.measure(primary, workload, seconds) }
  })
}

export function redisVersion(): string {
  const { stdout } = spawnSync('redis-server', ['--version'], { encoding: 'utf8' })
  return `redis ${/v=(\S+)/.exec(stdout)?.[1] ?? 'of an unknown version'}`
}
