// An application of the benchmark that kills queues. It appends each event of a job to a ledger that all processes
// share, unbuffered, so that a kill loses no lines.
import { appendFileSync } from 'node:fs'
import { setTimeout as wait } from 'node:timers/promises'
import type { Cluster } from 'helios-raft/cluster'
import { serveCalls } from '../cluster/serve-calls.js'
import { type JobEvent, ledgerLine } from './ledger.js'
import { type JobQueue, openQueue } from './queues.js'
import type { Connection } from './systems.js'

/** Request and reply of each call. */
export interface KillCalls {
  readonly open: [request: Connection & { readonly works: boolean }, reply: null]
  readonly startAdding: [request: object, reply: null]
  readonly stopAdding: [request: object, reply: null]
  /** Resolves when this process begins a job. */
  readonly nextJob: [request: object, reply: null]
  readonly unfinished: [request: object, reply: number]
  /** Replies whether that member leads. If this one does instead, it transfers the leadership. */
  readonly letLead: [request: { readonly id: string }, reply: boolean]
}

const CALLERS = 4
const ADD_PAUSE_MS = 20
const JOB_MS = 50
const CONCURRENCY = 10

const { ledger } = JSON.parse(process.argv[2] ?? '') as { ledger: string }
const record = (event: JobEvent, job: unknown): void => appendFileSync(ledger, ledgerLine(event, String(job)))

let queue: JobQueue
let cluster: Cluster | undefined
let callers: readonly Promise<void>[] = []
let isAdding = false
let added = 0
let onBegin = (): void => {}

async function keepAdding(): Promise<void> {
  while (isAdding) {
    const job = added++
    await queue.add({ job }).then(
      () => record('added', job),
      () => record('rejected', job),
    )
    await wait(ADD_PAUSE_MS)
  }
}

const calls: { readonly [C in keyof KillCalls]: (request: KillCalls[C][0]) => Promise<unknown> } = {
  async open(request) {
    // Connection errors are expected here. Their impact shows up in the ledger.
    ;({ queue, cluster } = await openQueue(request, () => {}))
    await queue.unfinished()
    if (!request.works) return
    queue.work(async ({ data }) => {
      record('began', data['job'])
      onBegin()
      await wait(JOB_MS)
      record('ended', data['job'])
    }, CONCURRENCY)
  },
  async startAdding() {
    isAdding = true
    callers = Array.from({ length: CALLERS }, keepAdding)
  },
  async stopAdding() {
    isAdding = false
    await Promise.all(callers)
  },
  nextJob: () => new Promise<void>((resolve) => (onBegin = resolve)),
  unfinished: () => queue.unfinished(),
  async letLead({ id }) {
    const node = cluster?.node
    // The parent asks until that member leads, which retries a failed transfer.
    if (node?.isLeader === true && node.id !== id) await node.transferLeadership(id).catch(() => {})
    return node?.leader?.id === id
  },
}

serveCalls(calls)
