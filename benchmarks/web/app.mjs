// One of the three processes that ../without-redis.mjs measures: Express with a session and two rate limits, and Socket.IO. Only the stores
// and the adapter differ between the systems. It sends its port to its parent once it is listening.
import { once } from 'node:events'
import express from 'express'
import { rateLimit } from 'express-rate-limit'
import session from 'express-session'
import { Server } from 'socket.io'

const settings = JSON.parse(process.argv[2])
process.on('disconnect', () => process.exit(1))

async function onCluster(place) {
  const { consoleLogger } = await import('helios-raft')
  const { openCluster, rateLimitStore, sessionStore, socketIoAdapter } = await import('helios-raft/cluster')
  const { ClusterAdapterWithHeartbeat } = await import('socket.io-adapter')
  const cluster = await openCluster({ ...place, node: { logger: consoleLogger('error') } })
  await cluster.node.ready()
  return {
    sessions: sessionStore(cluster, { Store: session.Store }),
    limits: (name) => rateLimitStore(cluster, name),
    adapter: socketIoAdapter(cluster, ClusterAdapterWithHeartbeat),
  }
}

async function onRedis(socket, packages) {
  const [{ createClient }, ofSessions, ofLimits, { createAdapter }] = (await import(packages)).default
  const connect = () => createClient({ socket }).connect()
  const [client, publisher, subscriber] = await Promise.all([connect(), connect(), connect()])
  const sendCommand = (...words) => client.sendCommand(words)
  return {
    sessions: new ofSessions.RedisStore({ client }),
    limits: (name) => new ofLimits.RedisStore({ prefix: `${name}:`, sendCommand }),
    adapter: createAdapter(publisher, subscriber),
  }
}

const { cluster, redis, packages } = settings
const { sessions, limits, adapter } = await (cluster === undefined ? onRedis(redis, packages) : onCluster(cluster))
const app = express()

const cookie = { maxAge: 86_400_000 }
const withSession = session({ store: sessions, secret: 'a benchmark', resave: false, saveUninitialized: false, cookie })
app.get('/basket', withSession, (request, response) => response.end(`${request.session.pieces}`))
app.post('/basket', withSession, (request, response) => {
  request.session.profile ??= 'x'.repeat(200)
  request.session.pieces = (request.session.pieces ?? 0) + 1
  response.end(`${request.session.pieces}`)
})

for (const [name, limit] of Object.entries({ within: 1_000_000, flood: 100 })) {
  const keyGenerator = (request) => request.headers.user
  app.get(`/${name}`, rateLimit({ windowMs: 60_000, limit, keyGenerator, store: limits(name) }), (_, response) =>
    response.end('ok'),
  )
}

const http = app.listen(0, '127.0.0.1')
const io = new Server(http, { adapter })
io.on('connection', (socket) => socket.on('say', (...values) => io.emit('said', ...values)))
await once(http, 'listening')
process.send(http.address().port)
