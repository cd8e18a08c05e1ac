// Runs the due jobs on the leader. On every node, call `createSchedule()` once, and pass the result both as the node's
// `stateMachine` and to `startScheduler`. Propose `{ type: 'add', job: 'mail', everyMs: 60_000 }` at each start; adding
// a job that exists has no effect.
import { setTimeout as wait } from 'node:timers/promises'

/** Returns a function that stops the scheduler. */
export function startScheduler({ node, schedule, work, onError }) {
  const runNext = async (job, { term, signal }) => {
    const run = schedule.state.jobs.get(job).begun + 1
    // If the proposal rejects, skip the run, because the cluster may have recorded it as begun anyway.
    const { result } = await node
      .propose({ type: 'begin', job, run }, { ifTerm: term, signal })
      .catch(async (error) => {
        await wait(1_000, undefined, { signal }) // the job may stay due, and a full disk refuses it immediately
        throw error
      })
    // The job isn't due yet by the entry's timestamp, which is behind this node's clock. Try again shortly.
    if (result !== 'done') return wait(100, undefined, { signal })
    await work({ job, run, signal })
    await node.propose({ type: 'end', job, run }, { ifTerm: term, signal })
  }
  return node.onLeadership(async (leadership) => {
    const { signal } = leadership
    while (!signal.aborted) {
      for (const [job, { dueAt }] of [...schedule.state.jobs]) {
        if (signal.aborted || Date.now() < dueAt) continue
        // Catch the error, because a leader task that throws isn't restarted until the next term.
        await runNext(job, leadership).catch((error) => signal.aborted || onError(error))
      }
      await wait(10, undefined, { signal }).catch(() => undefined)
    }
  })
}
