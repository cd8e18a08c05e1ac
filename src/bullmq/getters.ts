// The backend's read operations. Each catches up with the leader, and then reads the local node's state, so it sees
// every write that was acknowledged before it.
import type { DependenciesOpts, IQueueBackend, JobJson, JobState, JobType } from 'bullmq'
import { ReadBudget } from '../cluster/budgets/read-budget.js'
import { type EndStage, RESULT_NOT_STORED, type Stage, STAGES } from '../cluster/state/bullmq/commands.js'
import { keyIn } from '../cluster/state/bullmq/deduplication.js'
import { hasEnded } from '../cluster/state/bullmq/job.js'
import type { SortedBlocks } from '../cluster/state/queues/sorted-blocks.js'
import { type BullTable, type Child, type Kind, KINDS, type Scheduler } from '../cluster/state/bullmq/table.js'
import { RaftError } from '../base/errors.js'
import { microtask } from '../base/timers.js'
import { Connection } from './connection.js'
import { failedReasonOf, jsonOf, logOf } from './job-json.js'

const CHILDREN_PER_PAGE = 20
/** Roughly the memory of BullMQ's `Job` and of the promises that load it, without its data, in bytes. */
const JOB_BYTES = 1_500

type Returned<Name extends 'getDependencies' | 'paginate'> = Awaited<ReturnType<IQueueBackend[Name]>>

export class Getters extends Connection {
  /** Shared by the reads that start together, because `getJobs` requests each of its jobs separately. */
  #budget: ReadBudget | null = null

  /** @throws RaftError RAFT_TOO_LARGE */
  async getJobData(id: string): Promise<JobJson | undefined> {
    if (this.#budget === null) microtask(() => (this.#budget = null))
    const budget = (this.#budget ??= new ReadBudget(this.link.engine.state, 'pass a smaller range to getJobs'))
    budget.take(JOB_BYTES)
    return this.#read(({ jobs }) => {
      const job = jobs.get(String(id))
      if (job === undefined) return undefined
      for (const json of [job.data, job.result, job.progress, job.stacktrace]) budget.take(parsedBytesOf(json))
      return jsonOf(job)
    })
  }

  async getState(id: string): Promise<JobState | 'unknown'> {
    const stage = await this.#read(({ jobs }) => jobs.get(String(id))?.stage)
    return stage === 'wait' ? 'waiting' : (stage ?? 'unknown')
  }

  async isJobInState(state: string, id: string): Promise<boolean> {
    if (stageOf(state) === undefined && state !== 'paused') throw new Error(`Unknown job state: ${state}`)
    return this.#read(({ jobs }) => jobs.get(String(id))?.stage === (stageOf(state) ?? null))
  }

  async isFinished(id: string, withValue = false): Promise<number | [number, string]> {
    // A job that is unfinished here will end with an event. A round trip could fail `waitUntilFinished` in an outage
    // that it would otherwise outlast.
    const local = await this.#readLocal(({ jobs }) => jobs.get(String(id)))
    if (local !== undefined && !hasEnded(local)) return withValue ? [0, ''] : 0
    return this.#read(({ jobs }) => {
      const job = jobs.get(String(id))
      let answer: [number, string] = [0, '']
      if (job === undefined) answer = [-1, `Missing key for job ${this.toKey(id)}. isFinished`]
      else if (job.result === RESULT_NOT_STORED) answer = [-1, failedReasonOf(job)]
      else if (job.stage === 'completed') answer = [1, job.result]
      else if (job.stage === 'failed') answer = [2, job.failedReason]
      return withValue ? answer : answer[0]
    })
  }

  getJobLogs(id: string, start: number, end: number, asc: boolean): Promise<{ logs: string[]; count: number }> {
    return this.#read(({ jobs }) => {
      const job = jobs.get(String(id))
      const logs = job === undefined ? [] : logOf(job)
      return { logs: pageOf(listOf(logs), { start, end, asc }), count: logs.length }
    })
  }

  getCounts(types: JobType[], delayedBefore?: number): Promise<number[]> {
    return this.#read((table) =>
      types.map((type) => {
        if (type === 'repeat') return table.schedulers.size
        const stage = stageOf(type)
        if (stage !== 'delayed' || delayedBefore === undefined) {
          return stage === undefined ? 0 : table.stages[stage].size
        }
        return table.stages.delayed.countOf(({ rank }) => rank < delayedBefore)
      }),
    )
  }

  getCountsPerPriority(priorities: number[]): Promise<number[]> {
    return this.#read(({ stages: { wait, prioritized } }) =>
      priorities.map((priority) => {
        if (priority === 0) return wait.size
        return prioritized.countOf(({ rank }) => rank <= priority) - prioritized.countOf(({ rank }) => rank < priority)
      }),
    )
  }

  getRanges(types: JobType[], start = 0, end = 1, asc = false): Promise<[string][]> {
    return this.#read((table) =>
      types.map((type) => {
        const stage = stageOf(type)
        const jobs = stage === undefined ? [] : pageOf(table.stages[stage], { start, end, asc })
        // Redis keeps waiting and active jobs in lists, and for these BullMQ reverses an ascending result itself.
        // Reverse it here to compensate.
        if (asc && (stage === 'wait' || stage === 'active')) jobs.reverse()
        return jobs.map(({ id }) => id) as [string]
      }),
    )
  }

  isMaxed(): Promise<boolean> {
    return this.#read((table) => table.isMaxed)
  }

  getRateLimitTtl(maxJobs?: number): Promise<number> {
    return this.#read((table) => {
      const max = maxJobs || table.jobsPerWindow(0)
      const { logTime } = this.link
      // -2 is what Redis returns for a missing key.
      return max > 0 ? table.limitedMs(max, logTime) : table.limitedMs(1, logTime) || -2
    })
  }

  getDeduplicationJobId(key: string): Promise<string | null> {
    return this.#read((table) => keyIn(table, String(key), this.link.logTime)?.jobId ?? null)
  }

  getMetrics(type: EndStage, start = 0, end = -1): Promise<[string[], string[], number]> {
    return this.#read(({ head }) => {
      const { count = 0, lastAt = 0, lastCount = 0, points = [] } = head[type] ?? {}
      const page = pageOf(listOf(points), { start, end, asc: true })
      return [[count, lastAt, lastCount].map(String), page.map(String), points.length]
    })
  }

  /** Lists the clients in the format of Redis's CLIENT LIST, with the member id as the address. */
  getClientList(): Promise<string[]> {
    return this.#read(({ clients }) => {
      const word = (text = ''): string => text.replace(/\s/g, '_')
      const lines = [...clients].flatMap(({ process, client, name, isClosed }) => {
        const member = this.link.engine.state.processes.get(process)?.id
        return isClosed || name === '' ? [] : `id=${process}.${client} addr=${word(member)} name=${word(name)}`
      })
      return [lines.join('\n')]
    })
  }

  getQueueMeta(): Promise<Record<string, string>> {
    return this.#read(({ head }) => Object.fromEntries(head.meta))
  }

  getQueueMetaField(field: string): Promise<string | null> {
    return this.#read(({ head }) => head.meta.get(field) ?? null)
  }

  getQueueMetaFields(fields: string[]): Promise<(string | null)[]> {
    return this.#read(({ head }) => fields.map((field) => head.meta.get(field) ?? null))
  }

  hasQueueMetaField(field: string): Promise<boolean> {
    return this.#read(({ head }) => head.meta.has(field))
  }

  getJobScheduler(id: string): Promise<[string[] | null, string | null]> {
    return this.#read(({ schedulers }) => {
      const scheduler = schedulers.get(String(id))
      return scheduler ? [Object.entries(fieldsOf(scheduler)).flat(), String(scheduler.dueAt)] : [null, null]
    })
  }

  /** Reads locally: only a worker asks, about a job that it was just assigned, and an error would end the scheduler. */
  isJobScheduler(id: string): Promise<boolean> {
    return this.#readLocal(({ schedulers }) => schedulers.has(String(id)))
  }

  getJobSchedulerData(id: string): Promise<Record<string, string>> {
    return this.#read(({ schedulers }) => {
      const scheduler = schedulers.get(String(id))
      return scheduler ? fieldsOf(scheduler) : {}
    })
  }

  getJobSchedulersRange(start: number, end: number, asc: boolean): Promise<string[]> {
    return this.#read(({ schedulersByDate }) =>
      pageOf(schedulersByDate, { start, end, asc }).flatMap(({ id, dueAt }) => [id, String(dueAt)]),
    )
  }

  getJobSchedulersCount(): Promise<number> {
    return this.#read(({ schedulers }) => schedulers.size)
  }

  getDependencyCounts(id: string, kinds: string[]): Promise<number[]> {
    return this.#read(({ families }) => kinds.map((kind) => families.get(String(id))?.[kind as Kind]?.size ?? 0))
  }

  /**
   * Returns a job's children, grouped by status (processed, unprocessed, failed and so on). Without options, returns
   * all children.
   */
  getDependencies(id: string, options: DependenciesOpts = {}): Promise<Returned<'getDependencies'>> {
    return this.#read((table) => {
      const asked = KINDS.filter((kind) => options[kind])
      const found: Record<string, unknown> = {}
      for (const kind of asked.length > 0 ? asked : KINDS) {
        let children = childrenOf(table, id, kind)
        if (asked.length > 0) {
          const { cursor = 0, count = CHILDREN_PER_PAGE } = options[kind] ?? {}
          const next = cursor + count
          found[`next${kind.replace(/^./, (first) => first.toUpperCase())}Cursor`] = next < children.length ? next : 0
          children = children.slice(cursor, next)
        }
        if (kind === 'unprocessed' || kind === 'failed') found[kind] = children.map(([key]) => key)
        else found[kind] = valuesOf(children, kind === 'processed' ? (text) => JSON.parse(text) as unknown : String)
      }
      return found
    })
  }

  /**
   * Returns the return values of a parent job's completed children.
   * @throws RaftError RAFT_TOO_LARGE if a value wasn't stored, so that the parent never works with incomplete results
   * unknowingly
   */
  getProcessedChildrenValues(id: string): Promise<Record<string, string>> {
    const resultOf = ([key, child]: readonly [string, Child]): readonly [string, string] => {
      if (child.value !== RESULT_NOT_STORED) return [key, child.value]
      // The parent couldn't store this result, but the child job has its own copy until it is removed or evicted.
      const own = this.link.store.job(child)?.result
      if (own && own !== RESULT_NOT_STORED) return [key, own]
      const text = `the child ${key} completed, but its return value was not stored, because it was too large or the queues were full`
      throw new RaftError(
        'RAFT_TOO_LARGE',
        `${text}: job.getDependencies() gives the other results, and null for this one`,
      )
    }
    return this.#read((table) => Object.fromEntries(childrenOf(table, id, 'processed').map(resultOf)))
  }

  getIgnoredChildrenFailures(id: string): Promise<Record<string, string>> {
    return this.#read((table) => valuesOf(childrenOf(table, id, 'ignored'), String))
  }

  /** @param key - the key of the unprocessed or processed children of a job in this queue */
  paginate(key: string, range: { start: number; end: number; fetchJobs?: boolean }): Promise<Returned<'paginate'>> {
    return this.#read((table) => {
      const id = key.slice(this.toKey('').length, key.lastIndexOf(':'))
      const isProcessed = key.endsWith(':processed')
      const children = childrenOf(table, id, isProcessed ? 'processed' : 'unprocessed')
      const page = pageOf(listOf(children), { ...range, asc: true })
      const items = page.map(([id, { value }]) => (isProcessed ? { id, v: JSON.parse(value) as unknown } : { id }))
      const jobs = range.fetchJobs ? page.flatMap(([, child]) => this.link.store.job(child) ?? []).map(jsonOf) : []
      return { cursor: '0', items, total: children.length, jobs }
    })
  }

  /** @throws RaftError RAFT_TIMEOUT, RAFT_NO_LEADER, RAFT_STOPPED */
  async #read<T>(read: (table: BullTable) => T): Promise<T> {
    // An error would fail a running job, so its reads wait as long as its writes do.
    await (this.isWorker ? this.link.sync() : this.link.syncOrFailFast())
    return this.#readLocal(read)
  }

  async #readLocal<T>(read: (table: BullTable) => T): Promise<T> {
    if (!this.link.isReady) await this.link.ready()
    await this.link.nextTurn()
    // A large flow is applied over several turns, and must not be seen in part.
    const { state } = this.link.engine
    while (state.applying !== null) await state.applying
    return read(this.table)
  }
}

export function stageOf(type: string): Stage | undefined {
  return type === 'waiting' ? 'wait' : STAGES.find((stage) => stage === type)
}

/** Estimates the memory that `JSON.parse` will allocate, as `decodedBytesOf` does for a value. */
function parsedBytesOf(json: string): number {
  let bytes = json.length
  let isInString = false
  for (let at = 0; at < json.length; at++) {
    const character = json[at]
    if (character === '"') isInString = !isInString
    else if (character === '\\') at += 1
    else if (isInString) continue
    else if (character === ',') bytes += 8
    else if (character === '[' || character === '{') bytes += 56
  }
  return bytes
}

type List<Item> = Pick<SortedBlocks<Item>, 'size' | 'slice'>

function listOf<Item>(items: readonly Item[]): List<Item> {
  return { size: items.length, slice: (start, end) => items.slice(start, end) }
}

/** Returns a range with Redis semantics: both ends are inclusive, and negative values count from the last item. */
function pageOf<Item>(list: List<Item>, range: { start: number; end: number; asc: boolean }): Item[] {
  const { size } = list
  const start = Number(range.start)
  const end = Number(range.end)
  const first = Math.max(0, start < 0 ? size + start : start)
  const last = Math.min(size - 1, end < 0 ? size + end : end)
  if (!(first <= last)) return []
  return range.asc ? list.slice(first, last + 1) : list.slice(size - 1 - last, size - first).reverse()
}

function childrenOf({ families }: BullTable, id: string, kind: Kind): readonly (readonly [string, Child])[] {
  return [...(families.get(String(id))?.[kind] ?? [])]
}

function valuesOf<T>(children: readonly (readonly [string, Child])[], read: (text: string) => T): Record<string, T> {
  return Object.fromEntries(children.map(([key, { value }]) => [key, read(value)]))
}

function fieldsOf({ name, data, shown, offsetMs, count }: Scheduler): Record<string, string> {
  return {
    name,
    ic: String(count),
    ...(JSON.parse(shown) as Record<string, string>),
    ...(data !== '{}' && { data }),
    ...(offsetMs !== null && { offset: String(offsetMs) }),
  }
}
