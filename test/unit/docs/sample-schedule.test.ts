// Tests the scheduler state machine in examples/guides/scheduler.
import type { StateMachine } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { importExample } from '../../integration/docs/guide-examples.js'

type Command =
  | { readonly type: 'add'; readonly job: string; readonly everyMs: number }
  | { readonly type: 'begin' | 'end'; readonly job: string; readonly run: number }
type Answer = 'done' | 'refused'
interface Schedule extends StateMachine<Command, Answer> {
  readonly state: { readonly jobs: ReadonlyMap<string, unknown> }
  readonly apply: (...args: Parameters<StateMachine<Command, Answer>['apply']>) => Answer
}

const sample = await importExample('scheduler/schedule.mjs')
const { createSchedule, MAX_JOBS } = sample as { readonly createSchedule: () => Schedule; readonly MAX_JOBS: number }

const START = 1_000

/** Applies a command at the given log time. */
function at(schedule: Schedule, timestamp: number, command: Command): Answer {
  return schedule.apply(command, { index: 1, term: 1, timestamp })
}

function withJob(): Schedule {
  const schedule = createSchedule()
  expect(at(schedule, START, { type: 'add', job: 'mail', everyMs: 100 })).toBe('done')
  return schedule
}

const begin = (run: number): Command => ({ type: 'begin', job: 'mail', run })
const end = (run: number): Command => ({ type: 'end', job: 'mail', run })

describe('Schedule', () => {
  it('the scheduler code sample in the docs refuses to start the same run of a job twice', () => {
    const schedule = withJob()
    expect(at(schedule, START + 100, begin(1))).toBe('done')
    expect(at(schedule, START + 100, begin(1))).toBe('refused')
    expect(at(schedule, START + 900, begin(1))).toBe('refused')
    expect(schedule.state.jobs.get('mail')).toMatchObject({ begun: 1 })
  })

  it("the scheduler code sample in the docs starts a job's runs only in sequence, and only once the log entry's timestamp reaches the due time", () => {
    const schedule = withJob()
    expect(at(schedule, START + 99, begin(1))).toBe('refused')
    expect(at(schedule, START + 100, begin(2))).toBe('refused')
    expect(at(schedule, START + 100, begin(1))).toBe('done')
    expect(at(schedule, START + 199, begin(2))).toBe('refused')
    expect(at(schedule, START + 200, begin(2))).toBe('done')
  })

  it('the scheduler code sample in the docs skips missed runs when a job starts several periods late', () => {
    const schedule = withJob()
    expect(at(schedule, START + 350, begin(1))).toBe('done')
    expect(schedule.state.jobs.get('mail')).toMatchObject({ dueAt: START + 400 })
    expect(at(schedule, START + 500, begin(2))).toBe('done')
    expect(schedule.state.jobs.get('mail')).toMatchObject({ dueAt: START + 600 })
  })

  it("the scheduler code sample in the docs starts a job's next run even if the previous run never finished, and rejects the old run's late completion", () => {
    const schedule = withJob()
    at(schedule, START + 100, begin(1))
    at(schedule, START + 200, begin(2))
    expect(at(schedule, START + 201, end(1))).toBe('refused')
    expect(at(schedule, START + 201, end(2))).toBe('done')
    expect(at(schedule, START + 201, end(2))).toBe('refused')
    expect(schedule.state.jobs.get('mail')).toMatchObject({ begun: 2, ended: 1, isOpen: false })
  })

  it('the scheduler code sample in the docs rejects a duplicate job, a job with a zero interval, and jobs beyond MAX_JOBS', () => {
    const schedule = withJob()
    expect(at(schedule, START, { type: 'add', job: 'mail', everyMs: 5 })).toBe('refused')
    expect(at(schedule, START, { type: 'add', job: 'never', everyMs: 0 })).toBe('refused')
    const answers = Array.from({ length: MAX_JOBS }, (_, n) =>
      at(schedule, START, { type: 'add', job: String(n), everyMs: 1 }),
    )
    expect(answers.lastIndexOf('done')).toBe(MAX_JOBS - 2)
    expect(answers.at(-1)).toBe('refused')
    expect(schedule.state.jobs.size).toBe(MAX_JOBS)
  })
})
