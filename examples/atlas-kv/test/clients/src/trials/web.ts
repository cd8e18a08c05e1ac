// Trials of session and rate-limit stores, shared by two web servers that each have their own connection.
import { RedisStore as SessionStore } from 'connect-redis'
import { rateLimit } from 'express-rate-limit'
import session from 'express-session'
import { Redis } from 'ioredis'
import { RedisStore as LimitStore, type RedisReply } from 'rate-limit-redis'
import { createClient } from 'redis'
import { packageVersion } from '../package-version.js'
import { expectEqual, type Trial } from '../trial.js'
import { WebApp } from '../web-app.js'

declare module 'express-session' {
  interface SessionData {
    views: number
  }
}

const LIMIT = 5

const SESSIONS: Trial = {
  library: 'connect-redis',
  version: () => packageVersion('connect-redis'),
  tried: 'a session over requests to two servers, the leader killed',
  async run(cluster) {
    const port = await cluster.followerPort()
    const clients = await Promise.all([0, 1].map(() => createClient({ url: `redis://127.0.0.1:${port}` }).connect()))
    const apps = await Promise.all(
      clients.map((client) => {
        const store = new SessionStore({ client })
        const sessions = session({ store, secret: 'a secret for a test', resave: false, saveUninitialized: false })
        return WebApp.start(sessions, (request, response) => {
          request.session.views = (request.session.views ?? 0) + 1
          response.send(String(request.session.views))
        })
      }),
    )
    try {
      let cookie = ''
      const views: string[] = []
      const visit = async (): Promise<void> => {
        for (const app of apps) {
          const answer = await app.get(cookie)
          cookie = answer.cookie
          views.push(answer.text)
        }
      }
      await visit()
      await cluster.withoutLeader(visit)
      expectEqual(views, ['1', '2', '3', '4'], 'visits that the session counts')
      return '4 requests, 1 session'
    } finally {
      for (const app of apps) await app.stop()
      for (const client of clients) client.destroy()
    }
  },
}

const LIMITS: Trial = {
  library: 'rate-limit-redis',
  version: () => packageVersion('rate-limit-redis'),
  tried: `express: ${LIMIT} requests a minute to two servers together`,
  async run({ ports }) {
    const clients = ports.slice(0, 2).map((port) => new Redis({ port }))
    const apps = await Promise.all(
      clients.map((client) => {
        const sendCommand = (command: string, ...args: string[]): Promise<RedisReply> =>
          client.call(command, ...args) as Promise<RedisReply>
        const limit = rateLimit({ windowMs: 60_000, limit: LIMIT, store: new LimitStore({ sendCommand }) })
        return WebApp.start(limit, (_request, response) => void response.send('welcome'))
      }),
    )
    try {
      const statuses: number[] = []
      for (let i = 0; i < LIMIT + 2; i++) statuses.push((await apps[i % 2]?.get())?.status ?? 0)
      expectEqual(statuses, [...Array.from({ length: LIMIT }, () => 200), 429, 429], 'statuses')
      return `${LIMIT} answered, 2 refused with 429`
    } finally {
      for (const app of apps) await app.stop()
      for (const client of clients) client.disconnect()
    }
  },
}

export const WEB: readonly Trial[] = [SESSIONS, LIMITS]
