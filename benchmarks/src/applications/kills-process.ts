// The application process of the `queue-kills` benchmark. It appends each event of a job to a ledger file that all
// processes share, unbuffered, so that a kill loses no lines.
import { appendFileSync } from 'node:fs'
import { setTimeout as wait } from 'node:timers/promises'
import type { Cluster } from 'helios-raft/cluster'
import { serveCalls } from '../cluster/serve-calls.js'
import { type JobEvent, ledgerLine } from './ledger.js'
import { type JobQueue, openQueue } from './queues.js'
import type { Connection } from './systems.js'

/** The request and reply types of each IPC call to a `queue-kills` process. */
export interface KillCalls {
  readonly open: [request: Connection & { readonly works: boolean }, reply: null]
  readonly startAdding: [request: object, reply: null]
  readonly stopAdding: [request: object, reply: null]
  /** Resolves when this process begins a job. */
  readonly nextJob: [request: object, reply: null]
  readonly unfinished: [request: object, reply: number]
  /**
   * Replies whether member `id` is the leader. If this process is the leader and isn't `id`, it first transfers
   * leadership to `id`.
   */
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
    // Ignore connection errors, because killing processes causes them. The ledger file shows whether any job was
    // affected.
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
    // A failed transfer can be ignored, because the parent repeats this call until member `id` leads.
    if (node?.isLeader === true && node.id !== id) await node.transferLeadership(id).catch(() => {})
    return node?.leader?.id === id
  },
}

serveCalls(calls)
