// One small interface over `cluster.queue` and BullMQ, so that the same application runs on every system.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { ConnectionOptions } from 'bullmq'
import type { Cluster } from 'helios-raft/cluster'
import { importFrom } from '../cluster/checkouts.js'
import { openMember } from '../cluster/member.js'
import type { Connection } from './systems.js'

export const QUEUE_PACKAGES: readonly string[] = ['bullmq@6.7.12', 'ioredis@5', 'pg@8']

type Data = Readonly<Record<string, string | number>>

export interface JobQueue {
  add(data: Data): Promise<unknown>
  addMany(all: readonly Data[]): Promise<unknown>
  /** Starts a worker, and returns the function that stops it. */
  work(run: (job: { readonly data: Data }) => Promise<void>, concurrency: number): () => Promise<void>
  unfinished(): Promise<number>
}

/** Opens a BullMQ queue if `connection` names a folder of third-party packages, and otherwise a `cluster.queue`. */
export async function openQueue(
  connection: Connection,
  onError: (error: Error) => void,
): Promise<{ readonly queue: JobQueue; readonly cluster: Cluster | undefined }> {
  const { checkout, packages, store } = connection
  const cluster = 'cluster' in store ? await openMember(checkout, store.cluster) : undefined
  if (packages === undefined && cluster !== undefined) return { queue: ownQueue(cluster), cluster }
  const bullmq = createRequire(join(String(packages), 'package.json'))('bullmq') as typeof import('bullmq')
  if ('postgres' in store) bullmq.setDefaultBackendFactory(bullmq.createPostgresBackend)
  if (cluster !== undefined) {
    bullmq.setDefaultBackendFactory((await importFrom(checkout, './bullmq')).bullmqBackend(cluster))
  }
  const server = 'redis' in store ? store.redis : 'postgres' in store ? store.postgres : {}
  return { queue: bullmqQueue(bullmq, server, onError), cluster }
}

function ownQueue(cluster: Cluster): JobQueue {
  const queue = cluster.queue<Data>('jobs')
  return {
    add: (data) => queue.add(data),
    addMany: (all) => cluster.write((writes) => all.map((data) => writes.queue('jobs').add(data))),
    work: (run, concurrency) => queue.work(run, { concurrency }).stop,
    unfinished: async () => queue.counts.waiting + queue.counts.delayed + queue.counts.running,
  }
}

function bullmqQueue(
  { Queue, Worker }: typeof import('bullmq'),
  connection: ConnectionOptions,
  onError: (error: Error) => void,
): JobQueue {
  const queue = new Queue('jobs', { connection }).on('error', onError)
  return {
    add: (data) => queue.add('job', data),
    addMany: (all) => queue.addBulk(all.map((data) => ({ name: 'job', data }))),
    work(run, concurrency) {
      // Raise `maxStalledCount`: by default BullMQ fails a job that stalls twice, which would be counted as lost.
      const worker = new Worker('jobs', run, { connection, concurrency, maxStalledCount: 100 }).on('error', onError)
      return () => worker.close()
    },
    unfinished: () => queue.getJobCountByTypes('waiting', 'delayed', 'active'),
  }
}
