// One of the three processes of the web benchmark: Express with a session, two rate limits and Keyv, and Socket.IO. Only
// the stores and the adapter differ between the systems.
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import express from 'express'
import { type Store as LimitStore, rateLimit } from 'express-rate-limit'
import session from 'express-session'
import type { Cluster } from 'helios-raft/cluster'
import { Keyv } from 'keyv-6'
import { Server, type ServerOptions } from 'socket.io'
import { ClusterAdapterWithHeartbeat } from 'socket.io-adapter'
import { importFrom } from '../cluster/checkouts.js'
import { openMember, reachSteadyState } from '../cluster/member.js'
import { serveCalls } from '../cluster/serve-calls.js'
import { randomTexts } from '../measure/payloads.js'
import { type Connection, importPackage } from './systems.js'
import { FLOOD_LIMIT } from './web-loads.js'

/** The request and reply types of each IPC call to a server process of the web benchmark. */
export interface WebCalls {
  readonly listen: [request: Connection, port: number]
  readonly reachSteadyState: [request: Connection, reply: null]
}

interface Stores {
  readonly sessions: session.Store
  readonly limits: (name: string) => LimitStore
  readonly adapter: ServerOptions['adapter']
  readonly keyv: Keyv
}

/** The rate-limit window. It is longer than a run, so that no counter is reset during a measurement. */
const WINDOW_MS = 3_600_000

let cluster: Cluster | undefined

async function storesOf({ checkout, packages, store }: Connection): Promise<Stores> {
  if ('redis' in store) return redisStores(store.redis, packages)
  if (!('cluster' in store)) throw new Error('the web application runs on this library or on Redis')
  const { keyvStore, rateLimitStore, sessionStore, socketIoAdapter } = await importFrom(checkout, './cluster')
  const member = await openMember(checkout, store.cluster)
  cluster = member
  return {
    sessions: sessionStore(member, { Store: session.Store }),
    limits: (name) => rateLimitStore(member, name),
    adapter: socketIoAdapter(member, ClusterAdapterWithHeartbeat),
    // `fresh` is explicit, so that a checkout with another default does the same work.
    keyv: new Keyv({ store: keyvStore(member.map('entries'), { fresh: true }) }),
  }
}

/** Creates the Redis-backed stores. Their packages are installed only for a run, so they have no types here. */
async function redisStores(socket: object, packages: string | undefined): Promise<Stores> {
  const names = ['redis', 'connect-redis', 'rate-limit-redis', '@socket.io/redis-adapter', '@keyv/redis']
  const modules = await Promise.all(names.map((name) => importPackage(packages, name)))
  const [redis, ofSessions, ofLimits, ofSockets, ofKeyv] = modules
  // Without Redis, the requests fail. They must not wait for a new connection, whose pause would be measured.
  const settings = { socket: { ...socket, reconnectStrategy: false } }
  const logError = (error: unknown) => console.error('the connection to Redis failed:', error)
  const connect = () => redis.createClient(settings).on('error', logError).connect()
  const [client, publisher, subscriber] = await Promise.all([connect(), connect(), connect()])
  const sendCommand = (...words: readonly string[]) => client.sendCommand(words)
  return {
    sessions: new ofSessions.RedisStore({ client }),
    limits: (name) => new ofLimits.RedisStore({ prefix: `${name}:`, sendCommand }),
    adapter: ofSockets.createAdapter(publisher, subscriber),
    keyv: new Keyv({ store: new ofKeyv.default(client) }),
  }
}

async function listen(connection: Connection): Promise<number> {
  const { sessions, limits, adapter, keyv } = await storesOf(connection)
  const nextProfile = randomTexts(200)
  const app = express()
  const settings = { secret: 'a benchmark', resave: false, saveUninitialized: false, cookie: { maxAge: 86_400_000 } }
  app.all('/basket', session({ ...settings, store: sessions }), (request, response) => {
    const basket = request.session as { profile?: string; pieces?: number }
    if (request.method === 'POST') {
      basket.profile ??= nextProfile()
      basket.pieces = (basket.pieces ?? 0) + 1
    }
    response.end(String(basket.pieces))
  })
  for (const [name, limit] of Object.entries({ within: 1_000_000, flood: FLOOD_LIMIT })) {
    const keyGenerator = (request: express.Request) => String(request.headers['user'])
    const limiter = rateLimit({ windowMs: WINDOW_MS, limit, keyGenerator, store: limits(name) })
    app.get(`/${name}`, limiter, (_, response) => void response.end('ok'))
  }
  app.get('/entries/:key', async (request, response) => void response.end(await keyv.get(request.params.key)))
  app.put('/entries/:key', async (request, response) => {
    const value = nextProfile()
    await keyv.set(request.params.key, value)
    response.end(value)
  })
  const http = app.listen(0, '127.0.0.1')
  // The clients reuse connections after pauses of any length, and would race with a timer that closes idle ones.
  http.keepAliveTimeout = 0
  const io = new Server(http, { adapter })
  io.on('connection', (socket) => socket.on('say', (...values: unknown[]) => io.emit('said', ...values)))
  await once(http, 'listening')
  return (http.address() as AddressInfo).port
}

serveCalls({
  listen,
  async reachSteadyState({ checkout }: Connection) {
    if (cluster !== undefined) await reachSteadyState(cluster, checkout)
  },
})
