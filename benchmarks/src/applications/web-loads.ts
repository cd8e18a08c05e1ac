// The clients of the web benchmark. Each client waits for its response, then sends its next request to the next server
// process. A wrong response, a failed request or a lost broadcast fails the load, so that the results count only
// completed work.
import { Agent, type IncomingHttpHeaders, type RequestOptions, request } from 'node:http'
import { io } from 'socket.io-client'

export const FLOOD_LIMIT = 100
const SAVE_EVERY = 10
const TEXT = 'x'.repeat(200)

export type WebLoad = 'session' | 'unchanged' | 'within' | 'flood' | 'broadcast'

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
  }
}

function createRequester(ports: readonly number[]): Ask {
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

/** Opens a WebSocket to each server process. A broadcast is complete when every socket has received it. */
async function createBroadcaster(ports: readonly number[]): Promise<Step> {
  const sockets = ports.map((port) => io(`http://127.0.0.1:${port}`, { transports: ['websocket'], forceNew: true }))
  await Promise.all(sockets.map((socket) => new Promise<void>((resolve) => socket.once('connect', resolve))))
  const arrivals: (() => void)[] = []
  for (const socket of sockets) socket.on('said', (caller: number) => arrivals[caller]?.())
  return ({ caller, turn }) =>
    new Promise((resolve) => {
      let missing = sockets.length
      arrivals[caller] = () => {
        missing -= 1
        if (missing === 0) resolve()
      }
      sockets[(caller + turn) % sockets.length]?.emit('say', caller, TEXT)
    })
}
