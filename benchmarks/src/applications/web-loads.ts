// The clients of the web benchmark. Each client waits for its response, then sends its next request to the next server
// process. A wrong response, a failed request or a lost broadcast fails the load, so that the results count only
// completed work.
import { Agent, type IncomingHttpHeaders, type RequestOptions, request } from 'node:http'
import { io, type Socket } from 'socket.io-client'
import { errorText } from '../base/error-text.js'
import { randomTexts } from '../measure/payloads.js'

export const FLOOD_LIMIT = 100
const SAVE_EVERY = 10
const nextText = randomTexts(200)

export type WebLoad = 'session' | 'unchanged' | 'within' | 'flood' | 'broadcast' | 'keyv'

type Step = (position: { readonly caller: number; readonly turn: number }) => Promise<void>
type Ask = (turn: number, options: RequestOptions) => Promise<Answer>

interface Answer {
  readonly status: number | undefined
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/**
 * Returns, for each kind of load, a function that makes one request. Login sessions, rate-limit counters and
 * connections persist from one measurement to the next.
 */
export function webLoads(ports: readonly number[]): Readonly<Record<WebLoad, Step>> {
  const ask = createRequester(ports)
  const visit = createVisitor(ask)
  let passed = 0
  let broadcast: Promise<Step> | undefined
  return {
    session: ({ caller, turn }) => visit({ caller, turn, saves: (caller + turn) % SAVE_EVERY === 0 }),
    unchanged: (position) => visit({ ...position, saves: false }),
    async within({ caller, turn }) {
      const { status } = await ask(caller + turn, { path: '/within', headers: { user: caller } })
      if (status !== 200) throw new Error(`a request within its limit got the status ${status}`)
    },
    async flood({ caller, turn }) {
      const { status } = await ask(caller + turn, { path: '/flood', headers: { user: 'one' } })
      if (status === 200) passed += 1
      else if (status !== 429) throw new Error(`a request of a flood got the status ${status}`)
      if (passed > FLOOD_LIMIT) throw new Error(`${passed} requests passed a limit of ${FLOOD_LIMIT}`)
    },
    async broadcast(position) {
      broadcast ??= createBroadcaster(ports)
      return (await broadcast)(position)
    },
    keyv: createReader(ask),
  }
}

/**
 * Returns a function that makes a request over a pool of connections. It refuses a server that closes idle ones: now and
 * then a request would be sent just as its connection is closed, and a retry would hide real failures.
 */
function createRequester(ports: readonly number[]): Ask {
  const agent = new Agent({ keepAlive: true })
  return (turn, options) =>
    new Promise((resolve, reject) => {
      const port = ports[turn % ports.length]
      const fail = (cause: Error) =>
        reject(new Error(`a request for ${options.path} to port ${port} failed: ${cause.message}`, { cause }))
      const asked = request({ agent, host: '127.0.0.1', port, ...options }, (response) => {
        const { statusCode: status, headers } = response
        let body = ''
        response.setEncoding('utf8').on('data', (text) => (body += text))
        response.on('error', fail).on('end', () => {
          if (headers['keep-alive'] === undefined) resolve({ status, headers, body })
          else fail(new Error('the server closes idle connections: set its keepAliveTimeout to 0'))
        })
      })
      asked.on('error', fail).end()
    })
}

/**
 * Returns a function that reads or changes the shopping basket in a client's login session. A client's first request
 * always changes the basket, to create the session.
 */
function createVisitor(ask: Ask): (visit: { caller: number; turn: number; saves: boolean }) => Promise<void> {
  const users: { headers: { cookie?: string | undefined }; pieces: number }[] = []
  return async ({ caller, turn, saves }) => {
    const user = (users[caller] ??= { headers: {}, pieces: 0 })
    const method = saves || user.pieces === 0 ? 'POST' : 'GET'
    const { headers, body } = await ask(caller + turn, { method, path: '/basket', headers: user.headers })
    if (method === 'POST') user.pieces += 1
    if (body !== `${user.pieces}`) throw new Error(`a basket of ${user.pieces} was answered with ${body.slice(0, 200)}`)
    user.headers.cookie ??= headers['set-cookie']?.[0]?.split(';')[0]
  }
}

/** Returns a function that reads a client's Keyv entry. A client's first request writes it, on another process. */
function createReader(ask: Ask): Step {
  const values: string[] = []
  return async ({ caller, turn }) => {
    const path = `/entries/${caller}`
    if (values[caller] === undefined) values[caller] = (await ask(caller + turn + 1, { method: 'PUT', path })).body
    const { status, body } = await ask(caller + turn, { path })
    if (status !== 200 || body !== values[caller]) {
      throw new Error(`a Keyv read was answered with ${status}: ${body.slice(0, 200)}`)
    }
  }
}

/**
 * Opens a WebSocket to each server process. A broadcast is complete when every socket has received it. Once a socket is
 * lost, all broadcasts fail.
 */
async function createBroadcaster(ports: readonly number[]): Promise<Step> {
  const settings = { transports: ['websocket'], forceNew: true, reconnection: false }
  const waiting: { readonly arrive: () => void; readonly reject: (error: Error) => void }[] = []
  let loss: Error | null = null
  const connect = (port: number) =>
    new Promise<Socket>((resolve, reject) => {
      const socket = io(`http://127.0.0.1:${port}`, settings)
      const fail = (cause: unknown) => {
        loss ??= new Error(`the WebSocket to port ${port} failed: ${errorText(cause)}`, { cause })
        reject(loss)
        for (const broadcast of waiting) broadcast?.reject(loss)
      }
      socket.on('connect_error', fail).on('disconnect', fail)
      socket.on('said', (caller: number) => waiting[caller]?.arrive()).once('connect', () => resolve(socket))
    })
  const sockets = await Promise.all(ports.map(connect))
  return ({ caller, turn }) =>
    new Promise((resolve, reject) => {
      if (loss !== null) throw loss
      let missing = sockets.length
      const arrive = () => {
        missing -= 1
        if (missing === 0) resolve()
      }
      waiting[caller] = { arrive, reject }
      sockets[(caller + turn) % sockets.length]?.emit('say', caller, nextText())
    })
}
