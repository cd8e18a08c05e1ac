// A shop with twenty bolts, one per customer. It needs only three copies of this program: no Redis, no database.
// `npm run example:shop` runs them.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import express from 'express'
import { ipKeyGenerator, rateLimit } from 'express-rate-limit'
import session from 'express-session'
import { openCluster, rateLimitStore, runCoordinator, sessionStore } from 'helios-raft/cluster'
import { statusPage } from 'helios-raft/status-page'
import cron from 'node-cron'

const BOLTS = 20

// The cluster. At SIGTERM the server finishes its requests, and then this process hands over what it holds.
const app = express()
const server = createServer(app)
const closing = new AbortController()
const cluster = await openCluster({
  id: process.env.INSTANCE,
  members: { a: '10.0.0.1:7100', b: '10.0.0.2:7100', c: '10.0.0.3:7100' },
  directory: './data',
  secret: process.env.CLUSTER_SECRET,
  async signals() {
    closing.abort()
    // A connection that is busy now would otherwise stay open for further requests.
    server.prependListener('request', (_, response) => response.setHeader('Connection', 'close'))
    await new Promise((done) => server.close(done))
  },
})
await cluster.node.ready()

// For the balancer.
app.get('/health', (_, response) => {
  const { ready, text } = cluster.health()
  response.status(ready ? 200 : 503).send(`${text}\n`)
})

// For operators. It has no login, so it gets a port of its own, which the balancer never forwards to.
const admin = express()
admin.use('/admin/cluster', statusPage(cluster))
admin.get('/admin/queues', (_, response) => response.json(cluster.queues()))

// Settings, in place of GET and SET. The first process that starts chooses the secret of the cookies.
const settings = cluster.map('settings')
if (!settings.has('secret')) await settings.set('secret', randomUUID(), { ifVersion: 0 })
admin.put('/admin/closed', express.json({ strict: false }), async (request, response) => {
  if (typeof request.body !== 'boolean') {
    return response.status(400).send('Send true or false with Content-Type: application/json\n')
  }
  await settings.set('closed', request.body)
  response.sendStatus(204)
})

// Logins, in place of connect-redis.
const store = sessionStore(cluster, { Store: session.Store })
const cookie = { sameSite: 'lax', maxAge: 3_600_000 }
app.use(session({ store, cookie, secret: settings.get('secret'), resave: false, saveUninitialized: false }))

// A rate limit, in place of rate-limit-redis.
const keyGenerator = (request) => request.session.user ?? ipKeyGenerator(request.ip)
app.use(rateLimit({ store: rateLimitStore(cluster, 'pages'), limit: 100, windowMs: 60_000, keyGenerator }))

// A real shop asks for a password here.
app.post('/login/:user', (request, response, next) => {
  if (!/^\w{1,32}$/.test(request.params.user)) {
    return response.status(400).json({ error: 'use 1 to 32 letters or digits' })
  }
  request.session.regenerate((error) => {
    if (error) return next(error)
    request.session.user = request.params.user
    // Saved before the answer begins, so that a login which failed isn't reported as done.
    request.session.save((failure) => (failure ? next(failure) : response.json({ user: request.session.user })))
  })
})

const stock = cluster.map('stock')
const orders = cluster.map('orders')
const news = cluster.channel('news')
app.get('/', (request, response) => {
  const { user = null } = request.session
  response.json({ user, bolt: orders.get(user) ?? null, left: stock.get('bolts') ?? BOLTS, servedBy: cluster.node.id })
})

// A lock, in place of redlock. A customer who retries after a lost response gets the same bolt.
async function sellTo(user) {
  if (orders.has(user)) return orders.get(user)
  const { value: left, version } = stock.entryOf('bolts') ?? { value: BOLTS, version: 0 }
  if (left === 0) return null
  const bolt = BOLTS - left + 1
  // All three happen, or none. `ifVersion` stops a process that has lost the lock without knowing it yet.
  const written = await cluster.write((writes) => {
    writes.map('stock').set('bolts', left - 1, { ifVersion: version })
    writes.map('orders').set(user, bolt)
    writes.queue('mails').add({ user, bolt }, { id: `bolt-${bolt}` })
  })
  if (written === null) return sellTo(user)
  news.send({ left: left - 1 })
  return bolt
}
app.post('/buy', async (request, response) => {
  const { user } = request.session
  if (user === undefined) return response.status(401).json({ error: 'log in first' })
  if (settings.get('closed')) return response.status(503).json({ error: 'the shop is closed' })
  // The lock of a killed process is free after ten seconds.
  const bolt = await cluster.lock('stock').run({ waitMs: 20_000 }, () => sellTo(user))
  if (bolt === null) return response.status(409).json({ error: 'sold out' })
  response.json({ bolt })
})

// A queue, in place of BullMQ. A job runs again if its process dies, so the mail service gets its id to drop duplicates.
cluster.queue('mails').work(async ({ id, data, signal }) => {
  if (process.env.MAIL_URL === undefined) return console.log(`mail to ${data.user}: bolt ${data.bolt} is yours`)
  const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': id }
  const answer = await fetch(process.env.MAIL_URL, { method: 'POST', headers, body: JSON.stringify(data), signal })
  if (!answer.ok) throw new Error(`the mail service answered ${answer.status}`)
})

// Messages, in place of PUBLISH and SUBSCRIBE: a browser hears of the sales of all processes.
app.get('/news', async (_, response) => {
  const deliveries = news.listen({ signal: closing.signal })[Symbol.asyncIterator]()
  response.on('close', () => deliveries.return())
  response.writeHead(200, { 'Content-Type': 'text/event-stream', Connection: 'close' }).flushHeaders()
  // No message means that one was lost; the map is the source of truth.
  for await (const { message = { left: stock.get('bolts') } } of deliveries) {
    response.write(`data: ${JSON.stringify(message)}\n\n`)
  }
  response.end()
})

// A nightly report in one of the processes, in place of a cron job with a lock in Redis.
cron.setRunCoordinator(runCoordinator(cluster, { tasks: cron.getTasks }))
cron.schedule('0 3 * * *', () => console.log(`${orders.size} bolts are sold`), { name: 'report', distributed: true })

const adminServer = admin.listen(process.env.ADMIN_PORT ?? 0, '127.0.0.1')
await once(adminServer, 'listening')
console.log(`status page at http://127.0.0.1:${adminServer.address().port}/admin/cluster`)

server.listen(process.env.PORT, '127.0.0.1', () => {
  const url = `http://127.0.0.1:${server.address().port}`
  const curl = 'curl -b shop-cookies -c shop-cookies'
  const lines = { a: `${curl} -X POST ${url}/login/ada`, b: `${curl} -X POST ${url}/buy`, c: `${curl} ${url}/` }
  console.log(`open at ${url}, try: ${lines[cluster.node.id]}`)
})
