// The load generator for ../without-redis.mjs. Each client waits for its response, then moves on to the next of the
// three processes. A wrong response, a failed request or a lost broadcast aborts the run, so that the results count
// only completed work.
import { Agent, request } from 'node:http'
import { io } from 'socket.io-client'

const WARM_MS = 1_500
/** The first load also warms up Express and the clients. */
const FIRST_WARM_MS = 4_000
const MEASURED_MS = 2_000
const CLIENTS = 48
const TIMEOUT_MS = 20_000
const TEXT = 'x'.repeat(200)

/**
 * Runs `step(client, turn)` in a loop for each client. Resolves with the throughput and latency percentiles after the
 * warm-up.
 */
async function measure(clients, step, warmMs = WARM_MS) {
  const from = performance.now() + warmMs
  const until = from + MEASURED_MS
  const tookMs = []
  const stuck = setTimeout(
    () => {
      throw new Error(`an answer or a broadcast did not come within ${TIMEOUT_MS} ms`)
    },
    warmMs + MEASURED_MS + TIMEOUT_MS,
  )
  const run = async (_, client) => {
    for (let turn = 0, began = performance.now(); began < until; turn++, began = performance.now()) {
      await step(client, turn)
      if (began >= from) tookMs.push(performance.now() - began)
    }
  }
  await Promise.all(Array.from({ length: clients }, run))
  clearTimeout(stuck)
  tookMs.sort((one, other) => one - other)
  const at = (share) => tookMs[Math.floor(share * tookMs.length)]
  return { rate: (1_000 * tookMs.length) / MEASURED_MS, p50: at(0.5), p99: at(0.99) }
}

function createRequester(ports) {
  const agent = new Agent({ keepAlive: true })
  return (turn, options) =>
    new Promise((resolve, reject) => {
      const asked = request({ agent, host: '127.0.0.1', port: ports[turn % ports.length], ...options }, (response) => {
        let body = ''
        response.setEncoding('utf8').on('data', (text) => (body += text))
        response.on('end', () => resolve({ status: response.statusCode, headers: response.headers, body }))
      })
      asked.on('error', reject).end()
    })
}

async function sessions(ports) {
  const ask = createRequester(ports)
  const users = Array.from({ length: CLIENTS }, () => ({ headers: {}, pieces: 0 }))
  const step = async (client, turn) => {
    const user = users[client]
    const method = turn === 0 || (client + turn) % 10 === 0 ? 'POST' : 'GET'
    const { headers, body } = await ask(client + turn, { method, path: '/basket', headers: user.headers })
    if (method === 'POST') user.pieces += 1
    if (body !== `${user.pieces}`) throw new Error(`a basket of ${user.pieces} was answered with ${body.slice(0, 200)}`)
    user.headers.cookie ??= headers['set-cookie'][0].split(';')[0]
  }
  const { rate, p99 } = await measure(CLIENTS, step, FIRST_WARM_MS)
  return { 'requests a second with a session': rate, 'with a session: p99, ms': p99 }
}

async function limits(ports) {
  const ask = createRequester(ports)
  const within = await measure(CLIENTS, async (user, turn) => {
    const { status } = await ask(user + turn, { path: '/within', headers: { user } })
    if (status !== 200) throw new Error(`a request within its limit got the status ${status}`)
  })
  let passed = 0
  const step = async (client, turn) => {
    const { status } = await ask(client + turn, { path: '/flood', headers: { user: 'one' } })
    if (status === 200) passed += 1
    else if (status !== 429) throw new Error(`a request of a flood got the status ${status}`)
    if (passed > 100) throw new Error('more than 100 requests passed a limit of 100')
  }
  const flood = await measure(CLIENTS, step, 500)
  return {
    'limited requests a second': within.rate,
    'limited: p99, ms': within.p99,
    'refused requests a second, in a flood': flood.rate,
  }
}

/** Measures broadcasts, with one WebSocket per process. A broadcast is complete when all three have received it. */
async function broadcasts(ports) {
  const sockets = ports.map((port) => io(`http://127.0.0.1:${port}`, { transports: ['websocket'], forceNew: true }))
  await Promise.all(sockets.map((socket) => new Promise((resolve) => socket.once('connect', resolve))))
  const arrivals = []
  for (const socket of sockets) socket.on('said', (client) => arrivals[client]())
  const step = (client, turn) =>
    new Promise((resolve) => {
      let lacking = sockets.length
      arrivals[client] = () => --lacking === 0 && resolve()
      sockets[(client + turn) % sockets.length].emit('say', client, TEXT)
    })
  const many = await measure(CLIENTS, step)
  const one = await measure(1, step, 0)
  for (const socket of sockets) socket.close()
  return {
    'broadcasts a second': many.rate,
    'broadcasts: p99, ms': many.p99,
    'one broadcast at a time: p50, ms': one.p50,
    'one broadcast at a time: p99, ms': one.p99,
  }
}

export async function figuresOf(ports) {
  return { ...(await sessions(ports)), ...(await limits(ports)), ...(await broadcasts(ports)) }
}
