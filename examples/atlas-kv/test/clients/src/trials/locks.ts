// Locks: there is only one holder at a time, even while the cluster's leader dies.
import { Redis } from 'ioredis'
import { Mutex } from 'redis-semaphore'
import Redlock from 'redlock'
import { setTimeout as wait } from 'node:timers/promises'
import { packageVersion } from '../package-version.js'
import type { TrialCluster } from '../trial-cluster.js'
import type { Trial } from '../trial.js'

const CONTENDERS = 6
const ROUNDS = 5
/** Longer than a cluster is without a leader. */
const LOCK_MS = 20_000
const RETRY_MS = 20
const HELD_MS = 5

/** Resolves with what gives the lock back. */
type Acquire = () => Promise<() => Promise<unknown>>

/** Rejects if two are inside at the same time. */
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

/** Before the leader dies, and while it is dead. @param of - a contender with a client of its own */
async function exclude(cluster: TrialCluster, of: (client: Redis) => Acquire): Promise<string> {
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
      exclude(cluster, (client) => {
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
      exclude(cluster, (client) => {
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
