// How Atlas KV responds to overload: `node examples/atlas-kv/benchmarks/overload.mjs [SECONDS]` on a built package. Three node processes,
// with 50 clients on one of them. First each client keeps 20 SETs in flight, which measures the cluster's capacity. Then the clients send
// 1, 3 and 10 times that rate without waiting for replies, and finally each keeps 1,000 in flight. Prints, per second: OK within 5 seconds,
// OK later, refused (not applied), and outcome unknown.
import { mkdtempSync, rmSync } from 'node:fs'
import { createConnection } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { RespClient } from '../dist/resp/resp-client.js'
import { freeNodes, nodeFlags } from '../dist/tools/local-cluster.js'
import { NodeProcess } from '../dist/tools/node-process.js'

const CLIENTS = 50
const IN_TIME_MS = 5_000
const TICK_MS = 20
/** Each phase starts counting once its queues have reached a steady state. */
const WARM_UP_MS = 7_000
const seconds = Number(process.argv[2] ?? 10)

/** A connection that counts replies by outcome and tracks each command's send time. */
class Client {
  counts = { ok: 0, late: 0, refused: 0, unknown: 0 }
  unanswered = 0
  onReplies = () => {}
  #socket
  #sent = []
  #text = ''

  constructor(port, number) {
    this.#socket = createConnection({ port, host: '127.0.0.1' }).on('error', () => {})
    this.#socket.on('data', (chunk) => this.#receive(chunk.toString('latin1')))
    this.line = `SET client:${number} ${'v'.repeat(32)}\r\n`
  }

  send(count) {
    if (count <= 0) return
    this.unanswered += count
    this.#sent.push({ at: performance.now(), count })
    this.#socket.write(this.line.repeat(count), 'latin1')
  }

  close() {
    this.#socket.destroy()
  }

  #receive(text) {
    const lines = (this.#text + text).split('\r\n')
    this.#text = lines.pop()
    const now = performance.now()
    for (const line of lines) {
      const first = this.#sent[0]
      const isLate = now - first.at > IN_TIME_MS
      first.count -= 1
      if (first.count === 0) this.#sent.shift()
      this.unanswered -= 1
      if (line === '+OK') this.counts[isLate ? 'late' : 'ok'] += 1
      else this.counts[/^-(TIMEOUT|UNKNOWN)/.test(line) ? 'unknown' : 'refused'] += 1
    }
    this.onReplies()
  }
}

/** Measures the replies per second across 50 clients. `drive` starts the load and returns a function that stops it. */
async function phase(port, drive) {
  const clients = Array.from({ length: CLIENTS }, (_, i) => new Client(port, i))
  const end = drive(clients)
  await pause(WARM_UP_MS)
  for (const client of clients) client.counts = { ok: 0, late: 0, refused: 0, unknown: 0 }
  const began = performance.now()
  await pause(1_000 * seconds)
  const spent = (performance.now() - began) / 1_000
  const sum = (name) => Math.round(clients.reduce((all, { counts }) => all + counts[name], 0) / spent)
  const result = { ok: sum('ok'), late: sum('late'), refused: sum('refused'), unknown: sum('unknown') }
  end()
  for (const client of clients) client.close()
  await pause(2_000)
  return result
}

const withInFlight = (count) => (clients) => {
  for (const client of clients) {
    client.onReplies = () => client.send(count - client.unanswered)
    client.send(count)
  }
  return () => {
    for (const client of clients) client.onReplies = () => {}
  }
}

const atRate = (perSecond) => (clients) => {
  const began = performance.now()
  let sent = 0
  const timer = setInterval(() => {
    const due = Math.floor((perSecond * (performance.now() - began)) / 1_000 / CLIENTS)
    for (const client of clients) client.send(due - sent)
    sent = due
  }, TICK_MS)
  return () => clearInterval(timer)
}

function show(name, { ok, late, refused, unknown }, capacity) {
  const columns = [ok, `${Math.round((100 * ok) / capacity)}%`, late, refused, unknown].map((cell) =>
    String(cell).padStart(9),
  )
  console.log(`${name.padEnd(34)}${columns.join('')}`)
}

const directory = mkdtempSync(join(tmpdir(), 'atlas-overload-'))
const nodes = await freeNodes()
const processes = nodes.map((node) => {
  const args = nodeFlags(node, { nodes, directory, store: null, security: null })
  return new NodeProcess({ args, onLine: () => {} })
})
try {
  const roles = new Map()
  while (![...roles.values()].includes('Leader') || roles.size < nodes.length) {
    await pause(200)
    for (const { resp } of nodes) {
      const client = await RespClient.connect(resp).catch(() => null)
      const info = client === null ? '' : String(await client.call('INFO', 'raft'))
      client?.close()
      if (/raft_quorum_ok:1/.test(info)) roles.set(resp, /raft_state:(\w+)/.exec(info)?.[1])
    }
  }
  console.log(
    `${'SETs a second'.padEnd(34)}${['OK', 'of 1x', 'OK late', 'refused', 'unknown'].map((name) => name.padStart(9)).join('')}`,
  )
  for (const role of ['Leader', 'Follower']) {
    const [port] = [...roles].find(([, found]) => found === role)
    const usual = await phase(port, withInFlight(20))
    show(`${role}, 20 in flight each`, usual, usual.ok)
    for (const times of [1, 3, 10]) {
      show(`${role}, ${times} times that`, await phase(port, atRate(times * usual.ok)), usual.ok)
    }
    show(`${role}, 1,000 in flight each`, await phase(port, withInFlight(1_000)), usual.ok)
  }
} finally {
  await Promise.all(processes.map((node) => node.kill()))
  rmSync(directory, { recursive: true, force: true })
}
