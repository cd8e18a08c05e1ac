// A state machine that records when each job is due, and the number of its latest run. Only one `begin` command
// succeeds for each run.
import { createStateMachine } from 'helios-raft'

export const MAX_JOBS = 1_000

/** Commands: add { job, everyMs }, begin { job, run }, end { job, run }. */
export const createSchedule = () =>
  createStateMachine({
    initialState: { jobs: new Map() },
    apply({ jobs }, command, { timestamp }) {
      const next = nextOf(jobs, command, timestamp)
      if (next === null) return 'refused'
      jobs.set(command.job, next)
      return 'done'
    },
  })

function nextOf(jobs, { type, job: name, everyMs, run }, timestamp) {
  const job = jobs.get(name)
  if (type === 'add') {
    if (job !== undefined || jobs.size >= MAX_JOBS || !(everyMs > 0)) return null
    return { everyMs, dueAt: timestamp + everyMs, begun: 0, isOpen: false, ended: 0 }
  }
  if (type === 'begin') {
    if (job === undefined || run !== job.begun + 1 || timestamp < job.dueAt) return null
    // A job that has missed several due times runs only once.
    const missed = Math.floor((timestamp - job.dueAt) / job.everyMs)
    return { ...job, begun: run, isOpen: true, dueAt: job.dueAt + (missed + 1) * job.everyMs }
  }
  return type === 'end' && job?.isOpen && run === job.begun ? { ...job, isOpen: false, ended: job.ended + 1 } : null
}
