// Trials of lock libraries: a lock has only one holder at a time, even when the leader is killed.
import { Redis } from 'ioredis'
import { Mutex } from 'redis-semaphore'
import Redlock from 'redlock'
import { setTimeout as wait } from 'node:timers/promises'
import { packageVersion } from '../package-version.js'
import type { TrialCluster } from '../trial-cluster.js'
import type { Trial } from '../trial.js'

const CONTENDERS = 6
const ROUNDS = 5
/** Lock TTL, longer than a leader failover takes. */
const LOCK_MS = 20_000
const RETRY_MS = 20
const HELD_MS = 5

/** Acquires the lock and resolves with a function that releases it. */
type Acquire = () => Promise<() => Promise<unknown>>

/** Has the contenders compete for the lock. Rejects if two hold it at the same time. */
async function contend(contenders: readonly Acquire[]): Promise<void> {
  let inside = 0
  const enter = async (acquire: Acquire): Promise<void> => {
    for (let round = 0; round < ROUNDS; round++) {
      const release = await acquire()
      inside += 1
      if (inside > 1) throw new Error(`${inside} hold the lock at the same time`)
      await wait(HELD_MS)
      inside -= 1
      await release()
    }
  }
  await Promise.all(contenders.map(enter))
}

/**
 * Checks mutual exclusion before the leader is killed and while it is down.
 * @param of - creates a contender from its own client
 */
async function checkMutualExclusion(cluster: TrialCluster, of: (client: Redis) => Acquire): Promise<string> {
  const port = await cluster.followerPort()
  const clients = Array.from({ length: CONTENDERS }, () => new Redis({ port }))
  try {
    const contenders = clients.map(of)
    await contend(contenders)
    await cluster.withoutLeader(() => contend(contenders))
    return `${2 * CONTENDERS * ROUNDS} times taken, never by two`
  } finally {
    for (const client of clients) client.disconnect()
  }
}

const tried = `a lock that ${CONTENDERS} clients want, the leader killed`

export const LOCKS: readonly Trial[] = [
  {
    library: 'redlock',
    version: () => packageVersion('redlock'),
    tried,
    run: (cluster) =>
      checkMutualExclusion(cluster, (client) => {
        const redlock = new Redlock([client], { retryCount: LOCK_MS / RETRY_MS, retryDelay: RETRY_MS })
        return async () => {
          const lock = await redlock.lock('redlock', LOCK_MS)
          return () => lock.unlock()
        }
      }),
  },
  {
    library: 'redis-semaphore',
    version: () => packageVersion('redis-semaphore'),
    tried,
    run: (cluster) =>
      checkMutualExclusion(cluster, (client) => {
        const mutex = new Mutex(client, 'mutex', {
          lockTimeout: LOCK_MS,
          acquireTimeout: LOCK_MS,
          retryInterval: RETRY_MS,
        })
        return async () => {
          await mutex.acquire()
          return () => mutex.release()
        }
      }),
  },
]
