// An application process for ../queue-kills.mjs. It appends each job event to a ledger file shared by all processes,
// unbuffered, so that a kill loses no lines. It handles requests from its parent one at a time.
import { appendFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { openQueues } from './adapters.mjs'

const CALLERS = 4
const ADD_PAUSE_MS = 20
const JOB_MS = 50
const CONCURRENCY = 10

const settings = JSON.parse(process.argv[2])
process.on('disconnect', () => process.exit(1))

/** Appends an event to the ledger. On Linux, all processes share the same monotonic clock. */
const record = (what, job) =>
  appendFileSync(settings.ledger, `${what} ${job} ${process.hrtime.bigint() / 1_000_000n}\n`)

const { cluster, queueOf } = await openQueues(settings)
// Connection errors are expected here. Their impact shows up in the ledger.
const queue = queueOf('kills', () => {})
let callers = []
let isAdding = false
let added = 0
let onBegin = () => {}

async function keepAdding() {
  while (isAdding) {
    const job = added++
    await queue.add({ job }).then(
      () => record('added', job),
      () => record('rejected', job),
    )
    await pause(ADD_PAUSE_MS)
  }
}

async function run({ data }) {
  record('began', data.job)
  onBegin()
  await pause(JOB_MS)
  record('ended', data.job)
}

const HANDLERS = {
  add() {
    isAdding = true
    callers = Array.from({ length: CALLERS }, keepAdding)
  },
  async stopAdding() {
    isAdding = false
    await Promise.all(callers)
  },
  nextJob: () => new Promise((resolve) => (onBegin = resolve)),
  unfinished: () => queue.unfinished(),
  /**
   * Returns whether member `id` is the leader. If this member leads instead, it transfers leadership; the next call
   * retries a failed transfer.
   */
  async letLead(id) {
    if (cluster.node.isLeader && cluster.node.id !== id) await cluster.node.transferLeadership(id).catch(() => {})
    return cluster.node.leader?.id === id
  },
}

await queue.unfinished()
if (settings.works) queue.work(run, CONCURRENCY)
process.on('message', async ([question, argument]) => process.send({ answer: await HANDLERS[question](argument) }))
process.send({})
