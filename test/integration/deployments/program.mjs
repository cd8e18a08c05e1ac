// An application on `openCluster` in a process of its own, on the release in the folder that its first argument names. It does what it is
// told by IPC. Once it has closed nothing ends it: whatever the library leaves open keeps it alive, and its parent waiting.
import { once } from 'node:events'
import { appendFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { answerCalls } from '../answer-calls.mjs'

const release = createRequire(join(process.argv[2], 'package.json'))
const { openCluster } = await import(pathToFileURL(release.resolve('helios-raft/cluster')))

/** Holds the port from when the others are told of it until the cluster listens there. */
const placeholder = createServer((socket) => socket.destroy())
let cluster

/** Into a file, so that the last words of a process are not lost with it. */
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
  async start({ log, hasDisk, directory, ...options }) {
    await once(placeholder.close(), 'close')
    const node = { logger: loggerTo(log, options.id) }
    cluster = await openCluster({ ...options, ...(hasDisk && { directory }), node })
  },
  async look() {
    const { role, ready, configuration } = cluster.node.status()
    // An earlier release has no `health`.
    return { role, configuration, isServed: ready, ready, ...cluster.health?.() }
  },
  async write({ key }) {
    await cluster.map('writes').set(key, true)
  },
  async keys({ timeoutMs }) {
    await cluster.sync({ timeoutMs })
    return [...cluster.map('writes')].map(([key]) => key)
  },
  /** Each run leaves a line in the file when it begins, and one when it has done its work. */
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
  async transfer({ to }) {
    await cluster.node.transferLeadership(to)
  },
  async stop() {
    await cluster.close()
    process.removeAllListeners('disconnect')
  },
})
