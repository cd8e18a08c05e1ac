// Runs three NestJS applications with the recipes of the NestJS guide and the real Better Auth package. Prints the
// results as JSON.
import 'reflect-metadata'
import { BullModule, getQueueToken, Processor, WorkerHost } from '@nestjs/bullmq'
import { Controller, Get, UseGuards } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler'
import { betterAuth } from 'better-auth'
import { memoryAdapter } from 'better-auth/adapters/memory'
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { authStorage } from './auth-storage.mjs'
import { CLUSTER, clusterModule } from './cluster-module.mjs'
import { throttlerStorage } from './throttler-storage.mjs'

const network = new MemoryNetwork()
const ran = {}
ran.promise = new Promise((resolve) => (ran.resolve = resolve))

class Pages {
  home() {
    return 'home'
  }
}
Get()(Pages.prototype, 'home', Object.getOwnPropertyDescriptor(Pages.prototype, 'home'))
for (const decorate of [Controller(), UseGuards(ThrottlerGuard)]) decorate(Pages)

class Mails extends WorkerHost {
  async process({ data }) {
    ran.resolve(data)
  }
}
Processor('mails')(Mails)

async function start(id) {
  const place = { id, members: { a: 'a', b: 'b', c: 'c' }, storage: memoryStorage(), transport: network.transport(id) }
  const throttlers = [{ ttl: 60_000, limit: 4, blockDuration: 900_000 }]
  const imports = [
    clusterModule({ ...place, node: { logger: consoleLogger('error') } }),
    ThrottlerModule.forRootAsync({
      inject: [CLUSTER],
      useFactory: (cluster) => ({ throttlers, storage: throttlerStorage(cluster) }),
    }),
  ]
  // BullMQ's default backend is global, so only one application of this process can use it.
  const hasQueue = id === 'c'
  if (hasQueue) {
    imports.push(BullModule.forRootAsync({ inject: [CLUSTER], useFactory: () => ({ connection: {} }) }))
    imports.push(BullModule.registerQueue({ name: 'mails' }))
  }
  const root = { module: class AppModule {}, imports, controllers: [Pages], providers: hasQueue ? [Mails] : [] }
  const app = await NestFactory.create(root, { logger: ['error'], abortOnError: false })
  return app.listen(0, '127.0.0.1').then(() => app)
}

const apps = await Promise.all(['a', 'b', 'c'].map(start))
const throttled = []
for (let at = 0; at < 6; at++) {
  const { status, headers } = await fetch(await apps[at % 3].getUrl())
  throttled.push(
    status === 200 ? headers.get('x-ratelimit-remaining') : `${status} ${headers.get('retry-after') > 800}`,
  )
}
await apps[2].get(getQueueToken('mails')).add('mail', 'to ada')

const database = memoryAdapter({ user: [], session: [], account: [], verification: [] })
const auths = apps.map((app) =>
  betterAuth({
    database,
    baseURL: 'http://127.0.0.1',
    secret: 'a secret of more than thirty-two characters',
    emailAndPassword: { enabled: true },
    telemetry: { enabled: false },
    logger: { disabled: true },
    rateLimit: { enabled: true, customRules: { '/ok': { window: 600, max: 4 } } },
    secondaryStorage: authStorage(app.get(CLUSTER)),
  }),
)
const body = { name: 'Ada', email: 'ada@example.com', password: 'a long password' }
const signedUp = await auths[0].api.signUpEmail({ body, returnHeaders: true })
const headers = new Headers({ cookie: signedUp.headers.getSetCookie()[0].split(';')[0] })
const users = [(await auths[1].api.getSession({ headers }))?.user.name]
await auths[2].api.signOut({ headers })
users.push(await auths[0].api.getSession({ headers }))
const limited = []
for (let at = 0; at < 6; at++) {
  const request = new Request('http://127.0.0.1/api/auth/ok', { headers: { 'x-forwarded-for': '192.0.2.1' } })
  limited.push((await auths[at % 3].handler(request)).status)
}

const job = await ran.promise
const clusters = apps.map((app) => app.get(CLUSTER))
await Promise.all(apps.map((app) => app.close()))
console.log(JSON.stringify({ throttled, job, users, limited, roles: clusters.map(({ node }) => node.status().role) }))
