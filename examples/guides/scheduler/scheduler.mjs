// Runs the due jobs on the leader. On every node, pass one `createSchedule()` both as `stateMachine` and to
// `startScheduler`. Propose `{ type: 'add', job: 'mail', everyMs: 60_000 }` at each start; only the first one counts.
import { setTimeout as wait } from 'node:timers/promises'

/** Returns a function that stops the scheduler. */
export function startScheduler({ node, schedule, work, onError }) {
  const runNext = async (job, { term, signal }) => {
    const run = schedule.state.jobs.get(job).begun + 1
    // If this rejects, skip the run: it may count as begun.
    const { result } = await node.propose({ type: 'begin', job, run }, { ifTerm: term, signal })
    // This node's clock was ahead of log time.
    if (result !== 'done') return wait(100, undefined, { signal })
    await work({ job, run, signal })
    await node.propose({ type: 'end', job, run }, { ifTerm: term, signal })
  }
  return node.onLeadership(async (leadership) => {
    const { signal } = leadership
    while (!signal.aborted) {
      for (const [job, { dueAt }] of [...schedule.state.jobs]) {
        if (signal.aborted || Date.now() < dueAt) continue
        // A task that throws isn't restarted in this term.
        await runNext(job, leadership).catch((error) => signal.aborted || onError(error))
      }
      await wait(10, undefined, { signal }).catch(() => undefined)
    }
  })
}
