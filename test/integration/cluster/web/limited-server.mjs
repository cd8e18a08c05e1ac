// A server with a rate limit of 100 and the store's default options, for `helios-raft try`.
import express from 'express'
import { rateLimit } from 'express-rate-limit'
import { openCluster, rateLimitStore } from 'helios-raft/cluster'
import { statusPage } from 'helios-raft/status-page'

const cluster = await openCluster({ signals: true })
const app = express()
app.get('/health', (_, response) => response.sendStatus(cluster.health().ready ? 200 : 503))
app.use('/admin/cluster', statusPage(cluster))
app.use(rateLimit({ limit: 100, windowMs: 3_600_000, store: rateLimitStore(cluster, 'api') }))
app.get('/', (_, response) => response.send('ok'))
app.listen(process.env.PORT, '127.0.0.1', () => console.log(`open at http://127.0.0.1:${process.env.PORT}`))
