// The job handler for queue-threads.test.ts. A job's data selects its behaviour.
import { isMainThread } from 'node:worker_threads'
import { JobError, openCluster } from 'helios-raft/cluster'

let count = 0

export default function run({ id, data, signal, progress }) {
  count += 1
  if (data.count) return count
  if (data.refuse) throw new JobError(data.refuse, { retry: false })
  if (data.opens) return openCluster({})
  if (data.exit) process.exit(data.exit)
  if (data.uncloneable) {
    progress(() => {})
    return { close() {} }
  }
  if (data.echo) return { id, echo: data.echo, isMainThread }
  progress('computing')
  for (const until = performance.now() + data.computeMs; performance.now() < until;) {
    if (data.looks) signal.throwIfAborted()
  }
  return 'computed'
}
