// One small interface over `cluster.queue` and BullMQ, so that the same application runs on every system of systems.mjs.
import { createRequire } from 'node:module'
import { join } from 'node:path'

/**
 * Returns the cluster, if the system has one, and `queueOf(name, onError)`. `packages` is the folder where BullMQ is
 * installed; if it is unset, `cluster.queue` is used.
 */
export async function openQueues({ packages, store }) {
  const cluster = store.cluster === undefined ? undefined : await member(store.cluster)
  return {
    cluster,
    queueOf: packages === undefined ? ownQueues(cluster) : await bullmqQueues(packages, store, cluster),
  }
}

async function member(options) {
  const { consoleLogger } = await import('helios-raft')
  const { openCluster } = await import('helios-raft/cluster')
  const cluster = await openCluster({ ...options, node: { logger: consoleLogger('error') } })
  await cluster.node.ready()
  return cluster
}

const ownQueues = (cluster) => (name) => {
  const queue = cluster.queue(name)
  return {
    add: (data) => queue.add(data),
    addMany: (all) => cluster.write((writes) => all.map((data) => writes.queue(name).add(data))),
    work: (run, concurrency) => queue.work(run, { concurrency }).stop,
    unfinished: async () => queue.counts.waiting + queue.counts.delayed + queue.counts.running,
  }
}

async function bullmqQueues(packages, store, cluster) {
  const { Queue, Worker, createPostgresBackend, setDefaultBackendFactory } = createRequire(
    join(packages, 'package.json'),
  )('bullmq')
  if (store.postgres !== undefined) setDefaultBackendFactory(createPostgresBackend)
  if (cluster !== undefined) setDefaultBackendFactory((await import('helios-raft/bullmq')).bullmqBackend(cluster))
  const connection = store.redis ?? store.postgres ?? {}
  return (name, onError = console.error) => {
    const queue = new Queue(name, { connection }).on('error', onError)
    return {
      add: (data) => queue.add('job', data),
      addMany: (all) => queue.addBulk(all.map((data) => ({ name: 'job', data }))),
      work(run, concurrency) {
        // By default, a job that stalls twice fails, and it would be counted as lost.
        const worker = new Worker(name, run, { connection, concurrency, maxStalledCount: 100 }).on('error', onError)
        return () => worker.close()
      },
      unfinished: () => queue.getJobCountByTypes('waiting', 'delayed', 'active'),
    }
  }
}
