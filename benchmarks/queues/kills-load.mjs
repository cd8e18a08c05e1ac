// A process of the application that ../queue-kills.mjs kills. It writes what happens to each job into a ledger that all processes share,
// unbuffered, so that a kill takes no line along. It answers its parent's questions, one at a time.
import { appendFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { openQueues } from './adapters.mjs'

const CALLERS = 4
const ADD_PAUSE_MS = 20
const JOB_MS = 50
const AT_ONCE = 10

const settings = JSON.parse(process.argv[2])
process.on('disconnect', () => process.exit(1))

/** On Linux all processes read the same monotonic clock. */
const note = (what, job) => appendFileSync(settings.ledger, `${what} ${job} ${process.hrtime.bigint() / 1_000_000n}\n`)

const { cluster, queueOf } = await openQueues(settings)
// Errors of connections are expected here. What they cost shows in the ledger.
const queue = queueOf('kills', () => {})
let callers = []
let isAdding = false
let added = 0
let onBegin = () => {}

async function keepAdding() {
  while (isAdding) {
    const job = added++
    await queue.add({ job }).then(
      () => note('added', job),
      () => note('rejected', job),
    )
    await pause(ADD_PAUSE_MS)
  }
}

async function run({ data }) {
  note('began', data.job)
  onBegin()
  await pause(JOB_MS)
  note('ended', data.job)
}

const ANSWERS = {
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
  /** Says whether that member leads. If this one does, it hands over; a failure is made up for by the next question. */
  async letLead(id) {
    if (cluster.node.isLeader && cluster.node.id !== id) await cluster.node.transferLeadership(id).catch(() => {})
    return cluster.node.leader?.id === id
  },
}

await queue.unfinished()
if (settings.works) queue.work(run, AT_ONCE)
process.on('message', async ([question, argument]) => process.send({ answer: await ANSWERS[question](argument) }))
process.send({})
