// Moves a BullMQ queue from Redis into the cluster, which must already be BullMQ's default backend. Needs ioredis. Jobs
// keep their order, priority, due time and remaining attempts. A scheduled run that falls due during the move is
// skipped. These aren't moved: flows, completed and failed jobs, logs, deduplication keys and global limits.
import { createRedisBackend, Queue } from 'bullmq'

/** Moves the queue, and is safe to rerun. Resolves with the numbers of jobs that stay in Redis. */
export async function moveJobs(name, redis, prefix = 'bull') {
  const from = new Queue(name, { connection: redis, prefix }, createRedisBackend)
  const to = new Queue(name, { connection: {}, prefix })
  try {
    if (await from.isPaused()) await to.pause()
    for (const scheduler of await from.getJobSchedulers()) await moveScheduler(scheduler, from, to)
    for (const state of ['active', 'waiting', 'prioritized', 'delayed']) {
      for (const id of await from.getRanges([state], 0, -1, true)) await moveJob(id, from, to)
    }
    return await from.getJobCounts('active', 'waiting', 'prioritized', 'delayed', 'waiting-children', 'failed')
  } finally {
    await Promise.all([from.close(), to.close()])
  }
}

async function moveScheduler({ key, name, template, next, iterationCount, ...rule }, from, to) {
  const isPending = ['delayed', 'waiting', 'prioritized'].includes(await from.getJobState(`repeat:${key}:${next}`))
  if (isPending && !(rule.endDate < Date.now())) {
    if (rule.every) rule.startDate = next + Math.ceil(Math.max(0, Date.now() - next) / rule.every) * rule.every
    if (rule.limit) rule.limit -= iterationCount - 1
    await to.upsertJobScheduler(key, rule, { name, ...template })
  }
  await from.removeJobScheduler(key)
}

async function moveJob(id, from, to) {
  const job = await from.getJob(id)
  if (!job || job.parent || Object.values(await job.getDependenciesCount()).some(Boolean)) return
  // Omit `deduplication`, which could make the new queue drop a job that Redis had accepted.
  const { deduplication, lifo, repeat, prevMillis, ...options } = job.opts
  // A retry's due time is stored only as the job's score in Redis's `delayed` set.
  const score = await (await from.getBackend().client).zscore(from.toKey('delayed'), id)
  await to.add(job.name, job.data, {
    ...options,
    jobId: options.jobId ?? `redis-${id}`, // BullMQ refuses a number
    priority: job.priority,
    attempts: Math.max(1, options.attempts - job.attemptsMade),
    timestamp: Date.now(),
    delay: Math.max(0, Math.floor(score / 4_096) - Date.now()),
  })
  await from.remove(id)
}
