// Seeded bugs in the queues of `helios-raft/cluster`: jobs that are lost, taken from a live process, miscounted, or
// dispatched in violation of a limit.
import type { QueueCommand } from '../../cluster/state/queues/commands.js'
import type { Queues } from '../../cluster/state/queues/queues.js'
import { broken } from './cluster-layer.js'
import type { BugTable } from './seeded-bug.js'

function bug(description: string, breakQueues: (queues: Queues) => void): BugTable[string] {
  const layer = { breakState: broken(({ queues }) => breakQueues(queues)) }
  return { hazard: 'H77', profile: 'cluster', internals: {}, description, layer }
}

/** Rewrites each command with `change` before it is applied. */
const rewriteCommands =
  (change: (command: QueueCommand, queues: Queues) => QueueCommand) =>
  (queues: Queues): void => {
    const apply = queues.apply.bind(queues)
    queues.apply = (command, process, context) => apply(change(command, queues), process, context)
  }

const endedAs =
  (isClosed: boolean) =>
  (queues: Queues): void => {
    const ended = queues.processEnded.bind(queues)
    queues.processEnded = (process, context) => ended(process, context, isClosed)
  }

export const QUEUE_BUGS: BugTable = {
  'finish-without-token': bug(
    'the end of an earlier run, which comes late, ends the run that has the job now',
    rewriteCommands((command, queues) => {
      if (command.type !== 'finish') return command
      return { ...command, token: queues.table(command.queue)?.jobs.get(command.id)?.run?.token ?? 0 }
    }),
  ),
  'stall-at-close': bug(
    'a process that closes in good order counts against the jobs that it gives back',
    endedAs(false),
  ),
  'stall-not-counted': bug('a job that kills its process is given to the next one, without end', endedAs(true)),
  'jobs-die-with-process': bug('the jobs of a process that has ended are dropped', (queues) => {
    const ended = queues.processEnded.bind(queues)
    queues.processEnded = (process, context, isClosed) => {
      for (const { queue, id } of queues.jobsOf(process)) queues.apply({ type: 'cancel', queue, id }, process, context)
      ended(process, context, isClosed)
    }
  }),
  'job-back-at-the-end': bug('the jobs of a process that has ended go to the end of the line', (queues) => {
    const ended = queues.processEnded.bind(queues)
    queues.processEnded = (process, context, isClosed) => {
      for (const job of queues.jobsOf(process))
        queues.table(job.queue)?.jobs.set(job.id, { ...job, place: job.run?.token ?? 0 })
      ended(process, context, isClosed)
    }
  }),
  'job-freed-by-log-time': bug('a job that has run for a second of log time is given to another worker', (queues) => {
    const takeDue = queues.takeDue.bind(queues)
    queues.takeDue = (context) => {
      for (const { queue, id, run } of [...queues.tables()].flatMap(({ jobs }) => [...jobs.values()])) {
        if (run === null || run.token / 1_000 + 1_000 > context.timestamp) continue
        queues.apply({ type: 'finish', queue, id, token: run.token, how: 'returned' }, run.process, context)
      }
      takeDue(context)
    }
  }),
  'room-not-reduced': bug(
    'a worker is given jobs although its room is used up',
    rewriteCommands((command) => (command.type === 'room' ? { ...command, room: command.room * 100 } : command)),
  ),
  'group-without-limit': bug(
    'the jobs of a group run side by side whatever groupConcurrency says',
    rewriteCommands((command) => (command.type === 'room' ? { ...command, atOncePerGroup: undefined } : command)),
  ),
  'id-counts-twice': bug('a job is added in place of the one of its id that is there', (queues) => {
    const apply = queues.apply.bind(queues)
    queues.apply = (command, process, context) => {
      if (command.type === 'add')
        apply({ type: 'cancel', queue: command.queue, id: command.id ?? '' }, process, context)
      return apply(command, process, context)
    }
  }),
  'delay-ignored': bug(
    'a job that was added for later begins at once',
    rewriteCommands((command) => (command.type === 'add' ? { ...command, inMs: 0 } : command)),
  ),
  'one-attempt-too-many': bug(
    'a job that has used up its attempts is tried once more',
    rewriteCommands((command) =>
      command.type === 'add' ? { ...command, attempts: (command.attempts ?? 5) + 1 } : command,
    ),
  ),
  'snapshot-without-places': {
    ...bug('a snapshot lacks the places of jobs in the line', (queues) => {
      const save = queues.save.bind(queues)
      const PLACE = 10
      queues.save = () =>
        [...save()].map((record, at) =>
          Array.isArray(record) ? [...(record as unknown[])].fill(-at, PLACE, PLACE + 1) : record,
        )
    }),
    hazard: 'H51',
  },
}
