// An `openCluster` application that runs in a child process and is controlled over IPC. Its first argument is the
// directory of the release to use. Nothing forces it to exit after close, so any handle that the library leaks keeps it
// alive and the parent waiting.
import { once } from 'node:events'
import { appendFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { answerCalls } from '../../support/answer-calls.mjs'

const release = createRequire(join(process.argv[2], 'package.json'))
const { openCluster } = await import(pathToFileURL(release.resolve('helios-raft/cluster')))

/** Reserves the port from the time it is announced to the others until the cluster listens on it. */
const placeholder = createServer((socket) => socket.destroy())
let cluster

/** Logs to a file, so that the last lines of a process survive its exit. */
function loggerTo(file, id) {
  const writer = (level) => (fields, text) => {
    appendFileSync(file, `${new Date().toISOString()} ${level} ${id}: ${text} ${JSON.stringify(fields)}\n`)
  }
  return { debug() {}, info: writer('info'), warn: writer('warn'), error: writer('error') }
}

answerCalls({
  async listen({ listen }) {
    await once(placeholder.listen(Number(listen.split(':')[1]), '127.0.0.1'), 'listening')
    return `127.0.0.1:${placeholder.address().port}`
  },
  async start({ log, hasDisk, directory, maxVersion, ...options }) {
    await once(placeholder.close(), 'close')
    const node = { logger: loggerTo(log, options.id), maxVersion }
    cluster = await openCluster({ ...options, ...(hasDisk && { directory }), node })
  },
  async look() {
    const { role, ready, configuration } = cluster.node.status()
    return { role, configuration, isServed: ready, ...cluster.health() }
  },
  async write({ key }) {
    await cluster.map('writes').set(key, true)
  },
  async keys({ timeoutMs }) {
    await cluster.sync({ timeoutMs })
    return [...cluster.map('writes')].map(([key]) => key)
  },
  /** Starts a worker. Each job appends one line to the file when it starts and another when it finishes. */
  async work({ file, jobMs }) {
    const note = (what, id) => appendFileSync(file, `${what} ${id} ${cluster.node.id} ${Date.now()}\n`)
    cluster.queue('jobs').work(async ({ id }) => {
      note('begun', id)
      await pause(jobMs)
      note('done', id)
    })
  },
  async add({ ids }) {
    await Promise.all(ids.map((id) => cluster.queue('jobs').add(null, { id })))
  },
  async counts() {
    return cluster.queue('jobs').counts
  },
  /**
   * Starts the upgrade test's queue worker and declares its schedules. Each job's data decides whether the job fails.
   */
  async workOnOrders() {
    cluster.queue('orders').work(({ data, attempt }) => {
      if (data === 'fails' || (data === 'fails once' && attempt === 1)) throw new Error('the partner answers 503')
    })
    const rules = { interval: { everyMs: 300 }, rule: { next: (after) => new Date(after.getTime() + 300) } }
    for (const [name, rule] of Object.entries(rules)) {
      cluster.queue(name).work(() => {})
      await cluster.queue(name).schedule('tick', rule, null)
    }
  },
  async addOrder({ id, kind }) {
    await cluster.queue('orders').add(kind, { id, attempts: 2, retryMs: 100 })
  },
  async orders() {
    await cluster.sync({ timeoutMs: 60_000 })
    const queue = cluster.queue('orders')
    const jobs = Object.keys(queue.counts).flatMap((state) => queue.list(state))
    return {
      states: Object.fromEntries(jobs.map(({ id, state }) => [id, state])),
      scheduled: { interval: cluster.queue('interval').counts.done, rule: cluster.queue('rule').counts.done },
      version: cluster.node.status().configuration.stateVersion,
    }
  },
  async deleteFailedOrders() {
    return await cluster.queue('orders').deleteFailed()
  },
  async transfer({ to }) {
    await cluster.node.transferLeadership(to)
  },
  async stop() {
    await cluster.close()
    process.removeAllListeners('disconnect')
  },
})
